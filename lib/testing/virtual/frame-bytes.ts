/** Frames as the bytes of a stream, each with its header. They are copies, so sender and receiver share nothing. */
import { FRAME_HEADER_BYTES, writeFrameHeader } from '../../platform/transport/frame.js'
import type { SeededRandom } from '../seeded-random.js'

/** One frame, given in parts. */
export function framed(parts: readonly Uint8Array[]): Uint8Array {
  let length = 0
  for (const part of parts) length += part.length
  const frame = new Uint8Array(FRAME_HEADER_BYTES + length)
  writeFrameHeader(frame, 0, length)
  let offset = FRAME_HEADER_BYTES
  for (const part of parts) {
    frame.set(part, offset)
    offset += part.length
  }
  return frame
}

/** Joins frames with their headers. A single frame is returned as it is. */
export function joined(frames: readonly Uint8Array[]): Uint8Array {
  if (frames.length === 1) return frames[0]!
  let length = 0
  for (const frame of frames) length += frame.length
  const bytes = new Uint8Array(length)
  let offset = 0
  for (const frame of frames) {
    bytes.set(frame, offset)
    offset += frame.length
  }
  return bytes
}

/** A shorter frame with a correct header, whose content ends too early. */
export function cutFrame(frame: Uint8Array, random: SeededRandom): Uint8Array {
  if (frame.length === FRAME_HEADER_BYTES) return frame
  const kept = random.below(frame.length - FRAME_HEADER_BYTES)
  return framed([frame.subarray(FRAME_HEADER_BYTES, FRAME_HEADER_BYTES + kept)])
}

/**
 * Flips one bit of a frame's length, so that all later bytes are read at the wrong offset. The content is not changed,
 * because it has no checksum that would detect that.
 */
export function flippedFrame(frame: Uint8Array, random: SeededRandom): Uint8Array {
  const flipped = frame.slice()
  flipped[random.below(FRAME_HEADER_BYTES)]! ^= 1 << random.below(8)
  return flipped
}
