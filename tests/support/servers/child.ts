// Child processes of tests. They use lib/host/launch/child.ts, so none outlives its parent.

export {
  adopt,
  type Child,
  type ChildExit,
  type ChildOptions,
  startChild,
} from "../../../lib/host/launch/child.ts";
