/**
 * The network interface of a peer: ordered frames between two addresses.
 * Implementations are in transports/. docs/internals/extending.md explains how to write one.
 * `transportChecks` of `vivarium/testing/compliance` checks that an implementation follows this contract.
 *
 * - A connection delivers frames in order and without gaps until it closes. Only the last ones may be lost.
 * - A network failure never throws: a failed dial rejects, a failed connection closes.
 */
import { ZooKeeperError } from '../../model/errors.ts'
import type { Logger } from '../logger.ts'

/** The network of a peer: it listens at one address, and dials others. */
export interface Transport {
  /**
   * Starts accepting at the address this transport was made for.
   * Rejects with PORT_IN_USE, BAD_OPTIONS or TRANSPORT_FAILED.
   * @param refused called for each connection that an authenticating transport has refused
   */
  listen(accept: (connection: Connection) => void, refused?: (connection: RefusedConnection) => void): Promise<void>
  /** Problems in its options that do not prevent a start. The peer logs them. */
  readonly warnings?: readonly string[]
  /** The peer calls this before `listen`, for a transport that has events of its own to log. */
  logTo?(logger: Logger): void
  /**
   * The keys that encrypt a store: one to three, derived from the transport's current secrets, in any order.
   * Undefined if the transport has no secret.
   */
  storeKeys?(): readonly Uint8Array[] | undefined
  /** Those of `storeKeys` whose secrets the operator has listed, if the transport accepts further ones. */
  listedKeys?(): readonly Uint8Array[] | undefined
  /** @internal Why its secret is easy to guess. No new ensemble begins with such a secret. */
  readonly whyGuessable?: string | undefined
  /** The address that others can dial, such as `tcp://127.0.0.1:2888`. Valid once the transport listens. */
  readonly address: string
  /** Whether `dial` understands this address. A list of members with any other address is refused at once. */
  understands(address: string): boolean
  /**
   * Makes one attempt. Host names are resolved again each time.
   * Rejects with TRANSPORT_FAILED, with HANDSHAKE_REFUSED if the two sides do not trust each other, or with ABORTED by
   * the signal.
   */
  dial(address: string, options: { readonly signal: AbortSignal }): Promise<Connection>
  /** Stops accepting and closes all connections. Idempotent. Afterwards no timer or handle is left. */
  close(): Promise<void>
}

/** A connection that the transport itself has refused. For logs and status only. */
export interface RefusedConnection {
  /** For logs: the address without its port, which differs each time. */
  readonly remote: string
  /** The names that the other side claims. None of them is proven. */
  readonly names: readonly string[]
  /** HANDSHAKE_REFUSED, with the reason. */
  readonly error: ZooKeeperError
}

/** Receives the frames and the end of a `Connection`. */
export interface ConnectionHandlers {
  /**
   * Receives a whole frame. The bytes may be a view onto a buffer that is reused after the call: copy what you keep.
   */
  frame(bytes: Uint8Array): void
  /** Called exactly once, after the last frame. `error` says why, and is undefined if this side closed. */
  closed(error: Error | undefined): void
  /** `send` had returned false, and the send buffer has room again. */
  drained(): void
  /**
   * This many bytes have arrived, and the last of them are of an incomplete frame. A transport need not call it.
   * Without it, a peer seems silent for as long as one of its frames takes.
   */
  receiving?(bytes: number): void
}

/** An ordered stream of frames between two peers. */
export interface Connection {
  /** For logs, such as `127.0.0.1:50412`. */
  readonly remote: string
  /**
   * The names that the other side has proven, such as the subject alternative names of its certificate.
   * The host compares them with the address of the member that the other side claims to be.
   * Undefined if the transport does not authenticate.
   */
  readonly identity?: readonly string[] | undefined
  /** For `status` and the log. Undefined if the transport is not meant to encrypt. */
  readonly encrypted?: boolean | undefined
  /** Call this in the event-loop turn in which you get the connection. Frames are buffered until then. */
  start(handlers: ConnectionHandlers): void
  /**
   * Sends a frame, without its length prefix. Its parts are sent one after the other.
   *
   * - The transport owns the bytes until they are sent.
   * - All frames of one event-loop turn are sent in one write.
   * - If it returns false, wait for `drained` before you send more.
   * - A frame over the limit is a programmer error. After `close` frames are ignored.
   */
  send(parts: readonly Uint8Array[]): boolean
  /** Bytes taken by `send` and not yet handed to the operating system. */
  readonly bufferedBytes: number
  /** Back-pressure: after the current frame none is delivered until `resume`. */
  pause(): void
  resume(): void
  /** Closes after the frames that were sent. Idempotent. */
  close(): void
  /** Closes at once. Unsent frames are dropped. */
  destroy(): void
}

/** These limits hold for every transport. */
export const FRAME_BYTES_MAX = 4 * 1024 * 1024
/** Limit for the first frame of a connection, before its sender is known. */
export const FIRST_FRAME_BYTES_MAX = 4 * 1024
/**
 * Limit for the unsent bytes of one connection. Owners have lower limits of their own. If an owner ignores `false` and
 * exceeds this one, the connection closes with OVERLOADED, so the process does not run out of memory.
 */
export const SEND_BYTES_MAX = 128 * 1024 * 1024

/** A connection closes if a frame stays incomplete for this long, and gains less than FRAME_GAIN_BYTES_MIN in it. */
export const FRAME_MS = 10_000
export const FRAME_GAIN_BYTES_MIN = 16 * 1024

const taken = new WeakSet<Transport>()

/** A transport serves one peer, once. A second peer gets BAD_OPTIONS before it could close that of the first. */
export function takeTransport(transport: Transport | undefined): void {
  if (transport === undefined) return
  if (taken.has(transport))
    throw new ZooKeeperError('BAD_OPTIONS', 'transport belongs to another peer: make one for each')
  taken.add(transport)
}
