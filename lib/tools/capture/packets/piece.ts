// The cursor that carries bytes from TCP up to the messages: one object for each producer, reused
// for each piece, because a new object or seven arguments for each would cost too much.

/**
 * Which end of a flow: 0 sent the first packet that was captured, 1 is the other.
 * @internal
 */
export type Side = 0 | 1;

/**
 * Bytes that one side sent: a piece of its stream, or one message of it. The object and its bytes
 * are only valid during the call that gets them; copy what you keep.
 * @internal
 */
export interface Piece {
  side: Side;
  /** What was captured: `bytes[start..end)`. */
  bytes: Uint8Array;
  start: number;
  end: number;
  /** Length on the wire. Of a very long message only the beginning is kept. */
  size: number;
  /** How many of those bytes the capture lacks. */
  lost: number;
  /** How many of the lost ones never came, because the connection or the capture ended. */
  unsent: number;
  /** Nanoseconds after the first packet. */
  time: number;
}

export const NO_BYTES = new Uint8Array(0);

export const newPiece = (side: Side): Piece => ({
  side,
  bytes: NO_BYTES,
  start: 0,
  end: 0,
  size: 0,
  lost: 0,
  unsent: 0,
  time: NaN, // engines then keep the field as a number that needs no object
});
