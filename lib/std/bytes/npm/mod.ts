// npm links this folder as @std/bytes. The folder above cannot have the package.json, because
// Deno 2.3 and 2.5 would then refuse to start without node_modules.

export * from "../mod.ts";
