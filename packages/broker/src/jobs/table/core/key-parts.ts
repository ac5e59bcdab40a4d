// The parts of which keys are made, chosen so that keys sort as their parts do.

/** Sorts after whatever can follow a prefix. */
export const end = '~'

export const digitCount = 8

/** Encodes an integer below 2^48, such that the texts sort as the numbers do. */
export function digits(number: number): string {
  const high = Math.floor(number / 0x1000000)
  const low = number - high * 0x1000000
  return String.fromCharCode(
    48 + (high >> 18),
    48 + ((high >> 12) & 63),
    48 + ((high >> 6) & 63),
    48 + (high & 63),
    48 + (low >> 18),
    48 + ((low >> 12) & 63),
    48 + ((low >> 6) & 63),
    48 + (low & 63),
  )
}

/** Decodes the number at `at`; by default the one with which the text ends. */
export function numberAt(text: string, at: number = text.length - digitCount): number {
  let number = 0
  for (let i = at; i < at + digitCount; i++) number = number * 64 + text.charCodeAt(i) - 48
  return number
}

/** Encodes a user's text. The result has no line feed, and is not a prefix of another one. */
export function quoted(text: string): string {
  return JSON.stringify(text)
}

/** The smallest key after `key`. No key has a character below the space. */
export function after(key: string): string {
  return `${key} `
}
