// Converts names of cipher suites from the JDK's, which zoo.cfg uses, to OpenSSL's, which Node
// uses.

/** `TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256` into `ECDHE-RSA-AES128-GCM-SHA256`; others stay. */
export function opensslCipher(name: string): string {
  const parts = /^(?:TLS|SSL)_(\w+)_WITH_(\w+)$/.exec(name);
  if (parts === null) return name; // suites of TLS 1.3 have one name
  const [, exchange, cipher] = parts;
  const short = cipher.replace(/AES_(\d+)/, "AES$1").replace("_CBC", "")
    .replace(/(CHACHA20_POLY1305)_SHA256/, "$1");
  return [...(exchange === "RSA" ? [] : [exchange]), short].join("-").replaceAll("_", "-");
}
