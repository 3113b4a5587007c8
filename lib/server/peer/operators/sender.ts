// What admin/page_auth.ts needs to know of the caller of a page.

import type { Sender } from "../../admin/page_auth.ts";
import type { HttpExchange } from "../../../ports.ts";

export function senderOf({ headers, remote, localHost, certificateName }: HttpExchange): Sender {
  return { headers, remote: remote.host, local: localHost, certificateName };
}
