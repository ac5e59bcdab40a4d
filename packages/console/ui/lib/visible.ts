// Makes text from the cluster safe to read: characters that are invisible, or that reorder the text
// around them, are replaced with their code points. Such characters then cannot make two different
// names look the same.

export interface TextPart {
  readonly text: string
  readonly isEscape: boolean
}

/** Matches emoji sequences first, so that their joiners and variation selectors are not escaped. */
const special =
  /(\p{Extended_Pictographic}\ufe0f?\p{Emoji_Modifier}?(?:\u200d\p{Extended_Pictographic}\ufe0f?\p{Emoji_Modifier}?)*)|[\p{Cc}\p{Cf}\p{Cs}\p{Zl}\p{Zp}\p{Default_Ignorable_Code_Point}]+/gu

const shortEscapes: Readonly<Record<string, string>> = { '\n': '\\n', '\r': '\\r', '\t': '\\t' }

/** With `isMultiline`, line feeds and tabs are not escaped. */
export function textParts(text: string, isMultiline = false): TextPart[] {
  const parts: { text: string; isEscape: boolean }[] = []
  const add = (piece: string, isEscape: boolean): void => {
    const last = parts.at(-1)
    if (last?.isEscape === isEscape) last.text += piece
    else if (piece !== '') parts.push({ text: piece, isEscape })
  }
  let end = 0
  for (const { 0: run, 1: emoji, index } of text.matchAll(special)) {
    if (emoji !== undefined) continue
    add(text.slice(end, index), false)
    for (const character of run) {
      if (isMultiline && (character === '\n' || character === '\t')) add(character, false)
      else add(escapeOf(character), true)
    }
    end = index + run.length
  }
  add(text.slice(end), false)
  return parts
}

/** Escapes invisible characters, for places that accept only a string: titles, labels, options. */
export function visible(text: string, maxLength = 200): string {
  return textParts(shorten(text, maxLength))
    .map(part => part.text)
    .join('')
}

/** Truncates the text between characters, never inside a surrogate pair. */
export function shorten(text: string, maxLength: number): string {
  if (text.length <= maxLength) return text
  return `${text.slice(0, maxLength).replace(/[\ud800-\udbff]$/, '')}…`
}

function escapeOf(character: string): string {
  const hex = (character.codePointAt(0) ?? 0).toString(16).toUpperCase()
  return shortEscapes[character] ?? (hex.length > 4 ? `\\u{${hex}}` : `\\u${hex.padStart(4, '0')}`)
}
