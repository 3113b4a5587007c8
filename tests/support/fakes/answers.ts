// The least that a member must answer to be taken for one.

export const srvrAnswer = (mode: string, version = "3.9.5-zkpeer"): string =>
  `Zookeeper version: ${version}\nLatency min/avg/max: 0/0/0\nConnections: 1\nOutstanding: 0\n` +
  `Zxid: 0x100000001\nMode: ${mode}\nNode count: 5\n`;

export const httpAnswer = (page: object, status = 200): string =>
  `HTTP/1.1 ${status} Status\r\n\r\n${JSON.stringify(page)}`;

/** The pages by which an AdminServer says whose it is. Null for any other request. */
export function adminAnswer(request: string, { sid, port, voters }): string | null {
  const page = {
    conf: { client_port: port, server_id: sid },
    voting_view: { server_addresses: voters },
  }[/^GET \/commands\/(\w+)/.exec(request)?.[1]];
  return page === undefined ? null : httpAnswer({ ...page, error: null });
}
