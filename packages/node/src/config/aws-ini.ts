// The format of AWS's shared credentials file. An error gives the line number and never the text,
// since any line may hold a secret.

import { ConfigError } from '@klamm/base/env'

export interface Section {
  readonly name: string
  /** The file name and line number of the section's header, for error messages. */
  readonly at: string
  /** By the name in lower case. */
  readonly settings: Map<string, { readonly value: string; readonly at: string }>
}

/** `#` and `;` begin a comment at the start of a line or after a space, as in AWS's SDKs. */
const comment = /(?:^|\s)[#;].*/

/**
 * The lines of `text` must end in LF. A setting is kept if `isWanted` accepts its name, which it
 * gets as it was written. Throws ConfigError.
 */
export function awsSections(
  text: string,
  path: string,
  isWanted: (name: string, at: string) => boolean,
): readonly Section[] {
  const sections: Section[] = []
  for (const [i, written] of text.split('\n').entries()) {
    const line = written.replace(comment, '').trim()
    const at = `${path}: line ${i + 1}`
    if (line === '') continue
    if (line.startsWith('[') && line.endsWith(']')) {
      // Also accept section headers of the form `[profile NAME]`, as used in ~/.aws/config.
      const name = line.slice(1, -1).trim()
      sections.push({ name: unquoted(name.replace(/^profile\s+/, '')), at, settings: new Map() })
      continue
    }
    const separator = line.search(/[=:]/)
    const writtenName = line.slice(0, separator).trim()
    const name = writtenName.toLowerCase()
    const settings = sections.at(-1)?.settings
    if (separator < 0 || settings === undefined || !/^[\w.-]+$/.test(name)) {
      const expected = settings === undefined ? '' : ' or a setting such as aws_access_key_id = …'
      throw new ConfigError(`${at} must be a section header such as [alice]${expected}`)
    }
    if (!isWanted(writtenName, at)) continue
    const value = unquoted(line.slice(separator + 1).trim())
    if ((settings.get(name)?.value ?? value) !== value) {
      throw new ConfigError(`${at}: ${name} is set twice; put each access key in its own section`)
    }
    settings.set(name, { value, at })
  }
  return sections
}

export function unquoted(value: string): string {
  return /^(["']).*\1$/.test(value) ? value.slice(1, -1) : value
}
