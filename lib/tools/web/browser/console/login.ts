// The one login of the page. It is only in memory.

import { readable } from "../../../../base/text/safe.ts";
import type { VisitorLogin } from "../../console_data.ts";
import { byId } from "../dom.ts";

const field = byId<HTMLInputElement>;

export let login: VisitorLogin | null = null;

/** Calls `changed` after each login and logout. */
export function onLogin(changed: () => void): void {
  const use = (given: VisitorLogin | null): void => {
    login = given;
    field("password").value = "";
    // A server accepts every digest login, so only a read shows whether the password is right.
    byId("who").textContent = login === null ? "Log in" : `Login: ${readable(login.user)}`;
    changed();
  };
  byId("login").onreset = () => use(null);
  byId("login").onsubmit = (event) => {
    event.preventDefault();
    const scheme = field("scheme").value === "sasl" ? "sasl" : "digest";
    use({ scheme, user: field("user").value, password: field("password").value });
  };
}
