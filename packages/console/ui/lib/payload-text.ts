// Formats JSON and hex payloads for display.

const jsonToken = /"[^"\\]*(?:\\.[^"\\]*)*"|\{\s*\}|\[\s*\]|[{}[\],:]|[^\s"{}[\],:]+/g

/** Deeper levels are not indented further, so the output size stays linear in the input size. */
const maxIndent = 16

/**
 * Indents valid JSON token by token, because parsing and re-serializing it would round 64-bit
 * numbers, reorder integer keys and drop duplicate keys. Text that is not JSON is returned
 * unchanged.
 */
export function indentJson(text: string): string {
  if (!isJson(text)) return text
  let depth = 0
  const newLine = (): string => `\n${'  '.repeat(Math.min(depth, maxIndent))}`
  const pieces = Array.from(text.matchAll(jsonToken), ([token]) => {
    if (token === '{' || token === '[') {
      depth += 1
      return token + newLine()
    }
    if (token === '}' || token === ']') {
      depth -= 1
      return newLine() + token
    }
    if (token === ',') return `,${newLine()}`
    return token === ':' ? ': ' : token
  })
  return pieces.join('')
}

/** Lines of 16 bytes, each with its offset and its printable ASCII characters. */
export function hexDump(hex: string): string {
  const lines = (hex.match(/.{1,32}/g) ?? []).map((line, index) => {
    const pairs = line.match(/../g) ?? []
    const codes = pairs.map(pair => Number.parseInt(pair, 16))
    const ascii = String.fromCharCode(...codes).replaceAll(/[^ -~]/g, '.')
    return `${(index * 16).toString(16).padStart(6, '0')}  ${pairs.join(' ').padEnd(47)}  ${ascii}`
  })
  return lines.join('\n')
}

export function isJson(text: string): boolean {
  try {
    JSON.parse(text)
    return true
  } catch {
    return false
  }
}
