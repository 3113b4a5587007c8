// Authentication and access control (client.md 5): pure functions of bytes and options.

export { fixup, idsBytes, idsRoom, lacksId, maskDigest, Perm, permits } from "./acl.ts";
export { javaHost as ipIdOf } from "../../base/address.ts";
export { type AuthOptions, DEFAULT_AUTH } from "./options.ts";
export {
  authenticate,
  type Authenticated,
  checkAuthOptions,
  digestIdOf,
  ensembleCheck,
  isEnough,
  isValidId,
  saslIds,
  userNameOf,
  withIds,
  x509Ids,
} from "./schemes.ts";
