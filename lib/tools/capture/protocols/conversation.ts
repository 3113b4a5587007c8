// The common part of every conversation whose protocol consists of messages with a length: one
// stream for each side, and counts of lost bytes. Each protocol adds the length and the meaning of
// its messages.

import type { Connection, Conversation } from "../connection.ts";
import type { Protocol } from "../message.ts";
import type { Piece, Side } from "../packets/piece.ts";
import type { LossReason } from "../packets/tcp.ts";
import type { CaptureState } from "../state.ts";
import type { Opening } from "./protocol.ts";
import { type MessageReader, MessageStream } from "./stream.ts";

export abstract class FramedConversation implements Conversation, MessageReader {
  abstract readonly protocol: Protocol;
  readonly conn: Connection;
  protected readonly state: CaptureState;
  protected readonly streams: readonly [MessageStream, MessageStream];

  constructor({ conn, state, inStep }: Opening) {
    this.conn = conn;
    this.state = state;
    this.streams = [new MessageStream(this, 0, inStep[0]), new MessageStream(this, 1, inStep[1])];
  }

  abstract measure(side: Side, bytes: Uint8Array, at: number, end: number): number;
  abstract sizeOf(side: Side, bytes: Uint8Array, length: number): number;
  abstract check(side: Side, bytes: Uint8Array, at: number, end: number): number;
  abstract message(piece: Piece): void;

  data(piece: Piece): void {
    this.streams[piece.side].data(piece);
  }

  lost(side: Side, length: number, why: LossReason, time: number): void {
    this.state.loss(this.conn, side, length, why, time);
    this.streams[side].lost(length, time);
  }

  skipped(side: Side, count: number, time: number): void {
    this.state.loss(this.conn, side, count, "unreadable", time);
  }

  close(time: number): void {
    for (const stream of this.streams) stream.end(time);
  }
}
