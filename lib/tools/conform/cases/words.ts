// Four-letter words: what load balancers, exporters and clients read on the client port. A server
// may allow only some of them; the cases of the others do not fit it.

import { toHex } from "../../../base/hex_bytes.ts";
import { exists, type Group, ok, refused, word } from "../case.ts";

const hex = (text: string): string => toHex(new TextEncoder().encode(text));

// A Java server of 3.4 may show -1 outstanding requests, and null as the address of a connection
// that is being closed.
const SRVR =
  "^Zookeeper version: \\d+\\.\\d+\\.\\d+[^]*^Latency min/avg/max: [^]*^Received: \\d+$" +
  "[^]*^Sent: \\d+$[^]*^Connections: \\d+$[^]*^Outstanding: -?\\d+$[^]*^Zxid: 0x[0-9a-f]+$" +
  "[^]*^Mode: \\w+$[^]*^Node count: \\d+$";
/** Names that `mntr` has in every release and mode, in any order. */
const NAMES = ["version", "avg_latency", "server_state", "znode_count", "watch_count"];
const MNTR = `^${
  NAMES.map((name) => `(?=[^]*^zk_${name}\\t\\S)`).join("")
}(zk_\\S+\\t.*\\n)+(?![^])`;
const ENVI = "^Environment:\\nzookeeper\\.version=\\d+\\.\\d+\\.\\d+[^]*^java\\.version=";
const WHITELIST = "^WORD is not executed because it is not in the whitelist\\.\\n(?![^])";

export const WORDS: Group = {
  name: "words",
  about: "four-letter words",
  cases: [
    {
      id: "words/1",
      level: "must",
      title: "ruok is answered with imok and nothing else",
      see: "operations.md 2.2",
      steps: [word("ruok", "^imok(?![^])")],
    },
    {
      id: "words/2",
      level: "must",
      title: "srvr shows version, counts, zxid, mode and nodes",
      see: "operations.md 2.2",
      steps: [word("srvr", SRVR)],
    },
    {
      id: "words/3",
      level: "must",
      title: "a word may end with a line end, and the whole answer arrives",
      see: "operations.md 2.1",
      steps: Array.from(
        { length: 20 },
        (_, i) => word("srvr", SRVR, { after: i % 2 === 0 ? "\n" : "\r\n" }),
      ),
    },
    {
      id: "words/4",
      level: "must",
      title: "the whole answer arrives although the client has shut its sending side",
      see: "operations.md 2.1",
      steps: [word("srvr", SRVR, { isShut: true })],
    },
    {
      id: "words/5",
      level: "must",
      since: "3.4.10",
      title: "a word that is not allowed is answered with one line that says so",
      see: "operations.md 2.1",
      steps: [
        word("wchp", WHITELIST.replace("WORD", "wchp"), {
          unfit: ["(?<![^])(?![^]*whitelist)", "the server allows the word wchp"],
        }),
      ],
    },
    {
      id: "words/6",
      level: "must",
      varies: true,
      title: "mntr has a name, a tab and a value in each line",
      see: "operations.md 2.2",
      steps: [word("mntr", MNTR)],
    },
    {
      id: "words/7",
      level: "must",
      title: "isro is answered with rw or ro",
      see: "operations.md 2.2",
      steps: [word("isro", "^r[wo](?![^])")],
    },
    {
      id: "words/8",
      level: "should",
      varies: true,
      title: "conf, cons, dump, envi, wchs and stat have the layouts that exporters parse",
      see: "operations.md 2.2",
      steps: [
        word("conf", "^clientPort=\\d+$[^]*^maxClientCnxns=-?\\d+$"),
        word("cons", "^ /\\S+:\\d+\\[\\d+\\]\\(queued=-?\\d+,recved=\\d+,sent=\\d+"),
        word("dump", "^SessionTracker dump:$[^]*^ephemeral nodes dump:$"),
        word("wchs", "^\\d+ connections watching \\d+ paths\\nTotal watches:\\d+"),
        word(
          "stat",
          "^Zookeeper version: [^]*^Clients:\\n( \\S+\\[[^]*)?^Latency min/avg/max: ",
        ),
      ],
    },
    {
      id: "words/9",
      level: "should",
      title: "envi begins with the version of the server, and has a line java.version",
      see: "operations.md 2.2",
      steps: [word("envi", ENVI)],
    },
    {
      id: "words/10",
      level: "must",
      needs: ["minority"],
      title: "without a majority, srvr says so in one line, and ruok is answered",
      see: "operations.md 2.1",
      steps: [
        word("srvr", "^This ZooKeeper instance is not currently serving requests\\n?(?![^])", {
          at: "minority",
          unfit: ["^Mode: read-only", "the server is in read-only mode"],
        }),
        word("ruok", "^imok(?![^])", { at: "minority" }),
      ],
    },
    {
      id: "words/11",
      level: "should",
      title: "a word on the connection of a session is a length, and closes it",
      see: "operations.md 2.1",
      steps: [ok(exists("/")), refused("a", hex("ruok"))],
    },
    {
      id: "words/12",
      level: "should",
      title: "an HTTP request and a TLS hello close the connection",
      see: "operations.md 2.1",
      steps: [
        refused("a", hex("GET / HTTP/1.1\r\nHost: localhost\r\n\r\n")),
        refused("b", "16030100a5010000a10303"),
      ],
    },
  ],
};
