// What a caller of the kit says about the verdict, and what it gets back. These types are public,
// so they name no others.

/** Which failures count, and how a caller follows the test. */
export interface JudgeOptions {
  /** Failures of `should` cases count too. */
  readonly strict?: boolean | undefined;
  /** The path of a file of known failures. Only a change makes the test fail. */
  readonly expect?: string | undefined;
  /** Writes the failures to this path, as a file of known failures. */
  readonly writeExpect?: string | undefined;
  /** How often a case is repeated to find out whether it is flaky; 10 by default. */
  readonly repeat?: number | undefined;
  /** After an abort no further case starts, and the test does not pass. */
  readonly signal?: AbortSignal | undefined;
  /** Called when a case ends, but not for its repetitions. */
  readonly onCase?: ((result: CaseResult) => void) | undefined;
  /** Called before `count` cases are repeated. The first round is 1. */
  readonly onRepeat?: ((round: number, count: number) => void) | undefined;
}

/** What became of one case. `--json` prints this object. */
export interface CaseResult {
  /** The group and a number, such as `create/3`. */
  readonly id: string;
  /** `must`: ZooKeeper promises it, or a real program depends on it. `should`: Java does it. */
  readonly level: "must" | "should";
  /** A known failure is `failed` too. */
  readonly result: "passed" | "failed" | "skipped";
  /** The rule, as a sentence. */
  readonly title: string;
  /** The page and the section of the protocol reference. */
  readonly see: string;
  /** The release of Java that the answers were compared with. */
  readonly release: string;
  /** How long the case took, in milliseconds. */
  readonly ms: number;
  /** The case was skipped because its set-up failed or the server was gone. That counts. */
  readonly notRun?: true;
  /** The first try timed out or could not be set up, and this is the result of the second. */
  readonly secondTry?: true;
  /** Why the case was skipped. */
  readonly why?: string;
  /** What was wrong in a failed case, as sentences. */
  readonly wrong?: readonly string[];
  /** An operation of which the server refuses even the plainest request. */
  readonly lacks?: string;
  /** The recipes of known programs that this failure breaks, or that use the wrong operation. */
  readonly applications?: readonly {
    readonly program: string;
    readonly recipe: string;
    readonly finding: "breaks" | "usesWrong";
    readonly operation: string;
  }[];
  /** The messages of a failed case: the connection (`on`), `what` happened, `fields` and `hex`. */
  readonly said?: readonly Readonly<Record<string, unknown>>[];
}

/** The results of a test, in each form that the command writes. */
export interface ConformResults {
  /** True where the command ends with exit code 0. */
  readonly hasPassed: boolean;
  /** Why the run could not be judged, such as an abort; null when it could. */
  readonly trouble: string | null;
  /** The results in the order of the cases. */
  readonly cases: readonly CaseResult[];
  /** With `expect`, the lines that open the report: what has changed. Otherwise none. */
  readonly changes: readonly string[];
  /** Lines for people: what `writeExpect` has done, and nodes that could not be removed. */
  readonly notes: readonly string[];
  /** The report for people, with the escape codes of a terminal if `hasColours`. */
  text(hasColours?: boolean): string;
  /** The results as JUnit XML. */
  junit(): string;
  /** One HTML page with all results and messages. */
  html(): string;
  /** An SVG image with the number of passed `must` cases. */
  badge(): string;
  /** The conversation as a capture file, for `zkpeer decode` and Wireshark. */
  pcap(): Uint8Array;
}
