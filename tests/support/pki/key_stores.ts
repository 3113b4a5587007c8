// Key stores and trust stores made by the tools that operators use: openssl and keytool.

import { execFileSync } from "node:child_process";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import type { Issued } from "./certificates.ts";

const PASSWORD = "s3cret pässword";

/** Keytool takes the password in Latin-1 or UTF-8 by its locale, so tests of it keep to ASCII. */
export const ASCII_PASSWORD = "changeit";
export const UTF8_PASSWORD = PASSWORD;

function run(command: string, args: readonly string[]): void {
  execFileSync(command, args, { stdio: "pipe" });
}

/** It ends too soon to gain from Java's optimizing compiler. */
function keytool(jvm: readonly string[], args: readonly string[]): void {
  const options = ["-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", ...jvm];
  run("keytool", [...options.map((option) => `-J${option}`), ...args]);
}

/** The key and its chain in one file, in PEM. */
export function pemStore(path: string, own: Issued, ...issuers: readonly Issued[]): string {
  writeFileSync(path, own.keyPem + [own, ...issuers].map(({ pem }) => pem).join(""));
  return path;
}

export function pemTrust(path: string, ...anchors: readonly Issued[]): string {
  writeFileSync(path, anchors.map(({ pem }) => pem).join(""));
  return path;
}

/** PKCS12 by OpenSSL; `more` are its options, for example the old encryption. */
export function opensslStore(
  path: string,
  pem: string,
  password: string,
  ...more: readonly string[]
): string {
  run("openssl", [
    "pkcs12",
    "-export",
    "-in",
    pem,
    "-out",
    path,
    "-name",
    "own",
    ...more,
    "-passout",
    `pass:${password}`,
  ]);
  return path;
}

/** A store of keytool's with what is in a PKCS12 store. */
export function keytoolStore(
  path: string,
  type: "JKS" | "PKCS12",
  pkcs12: string,
  password: string,
  ...jvm: readonly string[]
): string {
  keytool(jvm, [
    "-importkeystore",
    "-noprompt",
    "-srckeystore",
    pkcs12,
    "-srcstoretype",
    "PKCS12",
    "-srcstorepass",
    password,
    "-destkeystore",
    path,
    "-deststoretype",
    type,
    "-deststorepass",
    password,
  ]);
  return path;
}

/** A trust store of keytool's. */
export function keytoolTrust(
  path: string,
  type: "JKS" | "PKCS12",
  anchor: string,
  password: string,
  ...jvm: readonly string[]
): string {
  keytool(jvm, [
    "-importcert",
    "-noprompt",
    "-alias",
    "ca",
    "-file",
    anchor,
    "-keystore",
    path,
    "-storetype",
    type,
    "-storepass",
    password,
  ]);
  return path;
}

/** A folder with one member's stores of every kind, the same key and the same anchor in each. */
export function storesOf(dir: string, own: Issued, anchor: Issued, password = ASCII_PASSWORD) {
  const pem = pemStore(join(dir, "own.pem"), own, anchor);
  const ca = pemTrust(join(dir, "ca.pem"), anchor);
  const p12 = opensslStore(join(dir, "own.p12"), pem, password);
  return {
    PEM: { key: pem, trust: ca },
    PKCS12: { key: p12, trust: keytoolTrust(join(dir, "ca.p12"), "PKCS12", ca, password) },
    JKS: {
      key: keytoolStore(join(dir, "own.jks"), "JKS", p12, password),
      trust: keytoolTrust(join(dir, "ca.jks"), "JKS", ca, password),
    },
  };
}
