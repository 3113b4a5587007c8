// Time as a value. Code without I/O gets it as an argument, and never reads a clock.

/** A duration in milliseconds. */
export type Millis = number;

export interface Instant {
  /** Monotonic; never goes back. */
  readonly mono: Millis;
  /** Since 1970; may jump. */
  readonly wall: Millis;
}
