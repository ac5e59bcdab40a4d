// A running hash of a simulation's events: two runs with the same seed must end with the same hash.
// Uses two 32-bit FNV-1a-style lanes. Not cryptographically secure.

/**
 * The hash depends on the order of the inputs. Inputs are not delimited, so add a length or a tag
 * to the hash wherever different sequences of inputs could look the same.
 */
export class RollingHash {
  #a = 0x811c9dc5
  #b = 0x9e3779b9

  /** Mixes in 32 bits. */
  u32(value: number): void {
    this.#mix(value)
  }

  /** Mixes in all 64 bits of a floating-point number, so 1 and 1.5 give different hashes. */
  number(value: number): void {
    float[0] = value
    this.u32(floatBits[0] ?? 0)
    this.u32(floatBits[1] ?? 0)
  }

  text(value: string): void {
    this.#mix(value.length)
    for (let i = 0; i < value.length; i++) this.#mix(value.charCodeAt(i))
  }

  /** Mixes in the bytes in [from, to). */
  bytes(value: Uint8Array, from = 0, to = value.length): void {
    this.u32(to - from)
    let i = from
    for (; i + 4 <= to; i += 4) {
      const low = (value[i] ?? 0) | ((value[i + 1] ?? 0) << 8)
      this.#mix(low | ((value[i + 2] ?? 0) << 16) | ((value[i + 3] ?? 0) << 24))
    }
    for (; i < to; i++) this.#mix(value[i] ?? 0)
  }

  /** The hash so far, as 16 hexadecimal digits. More input may be mixed in afterwards. */
  digest(): string {
    return finish(this.#a) + finish(this.#b)
  }

  /**
   * Multiplication only propagates changes to higher bits; the shift mixes the high bits back into
   * the low ones.
   */
  #mix(word: number): void {
    const a = Math.imul(this.#a ^ word, 0x01000193)
    this.#a = a ^ (a >>> 15)
    const b = Math.imul(this.#b ^ word, 0x85ebca6b)
    this.#b = b ^ (b >>> 13)
  }
}

const float = new Float64Array(1)
const floatBits = new Uint32Array(float.buffer)

function finish(lane: number): string {
  let h = lane ^ (lane >>> 16)
  h = Math.imul(h, 0x85ebca6b)
  h ^= h >>> 13
  h = Math.imul(h, 0xc2b2ae35)
  return ((h ^ (h >>> 16)) >>> 0).toString(16).padStart(8, '0')
}
