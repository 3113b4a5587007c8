// The interface of an output format for `decode` and `tap`. To add a format, write a file with a
// function that makes one, and add it to the list in formats.ts.

import type { Palette } from "../../../base/text/palette.ts";
import type { CaptureFacts, Decoded } from "../message.ts";
import type { CaptureState, Counter } from "../state.ts";
import type { Wanted } from "./filter.ts";

export interface Output {
  /**
   * Text for a message or an incident as it becomes known; empty when it is shown later or never.
   */
  show(decoded: Decoded): string;
  /** The text to write at the end of the capture. */
  end(facts: CaptureFacts, state: CaptureState): string;
  /** Called before anything is shown or counted. */
  begin?(state: CaptureState): void;
  /** Counts messages; {@link show} then gets incidents only, which is several times faster. */
  readonly counter?: Counter;
  /** {@link show} gets the messages although there is a counter. */
  readonly wantsMessages?: boolean;
  /** Whether the result itself contains the losses. */
  readonly hasLosses?: boolean;
}

/** The options of a format. */
export interface OutputContext {
  readonly palette: Palette;
  readonly verbose: boolean;
  readonly hex: boolean;
  /** How many messages it may show at most, for formats that keep them. */
  readonly limit: number;
  /** The result of an earlier pass over the whole capture, if there was one. */
  readonly foreseen?: CaptureFacts | null;
  /** What a counter counts; null: everything. */
  readonly wanted: Wanted | null;
  /** Wall clock of the first packet, nanoseconds since 1970. Known once something is shown. */
  readonly origin: bigint;
}
