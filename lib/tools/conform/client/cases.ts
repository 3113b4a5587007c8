// All cases about clients, in the order of their numbers.

import type { GroupOf } from "../case.ts";
import type { ClientCase } from "./case.ts";
import { CONNECTING } from "./cases/connecting.ts";
import { RECONNECTING } from "./cases/reconnecting.ts";
import { REPLIES } from "./cases/replies.ts";
import { SILENCE } from "./cases/silence.ts";

const numberOf = ({ id }: ClientCase): number => Number(id.split("/")[1]);

export const CLIENT: GroupOf<ClientCase> = {
  name: "client",
  about: "what a client library does",
  cases: [...CONNECTING, ...REPLIES, ...RECONNECTING, ...SILENCE]
    .sort((a, b) => numberOf(a) - numberOf(b)),
};
