// Authentication with the scheme digest: it belongs to the connection.

import {
  acl,
  ALL,
  ask,
  auth,
  authSuper,
  closed,
  create,
  exists,
  getData,
  type Group,
  ok,
  served,
  setUp,
} from "../case.ts";
import { cut, OWNER, resume, setData, text, together } from "../case.ts";
import { digestIdOf } from "../../../server/auth/mod.ts";
import { ErrorCode, OpCode, Xid } from "../../../codec/txn/opcodes.ts";

const { AUTHFAILED, NOAUTH, SESSIONCLOSEDREQUIRESASLAUTH } = ErrorCode;
const [ANN, BOB] = ["ann:secret", "bob:secret"];
const only = (user: string) => ({ acl: [acl(ALL, "digest", digestIdOf(user))] });
const LARGE = text("x".repeat(50_000));
const login = (user: string) => ask(auth("digest", user), null, { xid: Xid.auth });

export const AUTH: Group = {
  name: "auth",
  about: "the request auth",
  cases: [
    {
      id: "auth/1",
      level: "must",
      title: "auth is answered with a header with xid -4",
      see: "client.md 5.7",
      about: ["auth"],
      steps: [ask(auth("digest", ANN), null, { xid: Xid.auth, header: { xid: -4 } })],
    },
    {
      id: "auth/2",
      level: "must",
      title: "an unknown scheme is an error, then the connection is closed",
      see: "client.md 5.7",
      about: ["auth"],
      steps: [ask(auth("unknown", "x"), AUTHFAILED, { xid: Xid.auth }), closed("a")],
    },
    {
      id: "auth/3",
      level: "must",
      title: "a connection may have several users",
      see: "client.md 5.2",
      about: ["auth"],
      steps: [
        ok(create("$/ann", only(ANN))),
        ok(create("$/bob", only(BOB))),
        login(ANN),
        login(BOB),
        served(getData("$/ann")),
        served(getData("$/bob")),
      ],
    },
    {
      id: "auth/4",
      level: "must",
      title: "a resumed session has to authenticate again",
      see: "client.md 5.2",
      about: ["auth"],
      steps: [
        setUp(login(ANN)),
        ok(create("$/a", only(ANN))),
        ok(getData("$/a")),
        cut("a"),
        setUp(resume("b", "a")),
        ask(getData("$/a"), NOAUTH, { on: "b" }),
      ],
    },
    {
      id: "auth/5",
      level: "must",
      varies: true,
      title: "auth may be answered before earlier requests, whose answers keep their order",
      see: "client.md 3.6",
      about: ["auth"],
      steps: [
        ok(create("$/a")),
        together(
          ...Array.from({ length: 20 }, () => served(setData("$/a", LARGE))),
          ask(auth("digest", ANN), null, { xid: Xid.auth, isEarly: true }),
          ask(getData("$/a"), { stat: { version: 20 } }),
        ),
      ],
    },
    {
      id: "auth/6",
      level: "must",
      needs: ["super"],
      title: "the super user may do everything",
      see: "client.md 5.4",
      about: ["auth"],
      steps: [
        ok(create("$/a", { acl: [OWNER] })),
        setUp(ask(getData("$/a"), NOAUTH)),
        ask(authSuper, null, { xid: Xid.auth }),
        served(getData("$/a")),
        served(setData("$/a", text("x"))),
      ],
    },
    {
      id: "auth/7",
      level: "must",
      title: "a sasl request is answered with a null token where SASL is not set up",
      see: "client.md 9.2",
      about: ["sasl"],
      steps: [
        ask({ op: OpCode.sasl, record: { token: "" } }, { token: null }),
        served(exists("/")),
      ],
    },
    {
      id: "auth/8",
      level: "must",
      since: "3.5.9",
      title: "a client without SASL gets an error where it is required, then is sent away",
      see: "client.md 9.4",
      steps: [
        ask(exists("/"), SESSIONCLOSEDREQUIRESASLAUTH, {
          unfit: { 0: "the server does not require SASL" },
        }),
        closed("a"),
      ],
    },
  ],
};
