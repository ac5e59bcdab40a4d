// Searches jobs and groups their errors. Brokers do this for a job store, and clients for dead
// letters in a topic, with the same result.

export interface StoredError {
  readonly error?: string | undefined
  /** With the error's properties, causes and inner errors, as the queue client writes it. */
  readonly stack?: string | undefined
}

/** Errors that differ only in ids, amounts and addresses. */
export interface ErrorGroup {
  /** A hash of the pattern, which selects the group's jobs. */
  readonly id: string
  /** The message, the deepest cause, the code and the status, with `*` for the parts that vary. */
  readonly pattern: string
  readonly count: number
  /** When the last of its jobs failed. */
  readonly lastAt: number
}

/** Only the start of a message is compared. That is cut again once its parts are replaced. */
const [readLength, patternLength] = [1_000, 300]

const frames = /^[ \t]+at .*$/gm
const inner = /^ *(?:Caused by|errors\[0\]): /gm
const afterMessage = /\n {4,}(?:at |\w+: )|\n *errors\[/
const codes = /^ {4,}code: ([A-Za-z][\w.-]{1,60}|-?\d[\dA-Z]{0,4})$/gm
const statuses = /^ {4,}(?:status|statusCode|status_code|httpStatus|responseCode): (\d{3})$/gm
const issues =
  /"path": \[([^\]]*)\],\s*"message": "(.*)"|"message": "(.*)",\s*"path": \[([^\]]*)\]/g
const urls = /\b[a-z]{2,20}:\/\/[^\s'"<>)]*/g
const unresolved = /\b(ENOTFOUND|EAI_AGAIN) \S+/g
const words = /[\w@.:+-]+/g
const varying = /[\d@]|^[a-f]{8,}$|\.(?:com|net|org|io|dev|app|cloud|example|internal|local)$/

/** What precedes a number that names a kind of failure, and not a thing. */
const beforeCode =
  /(?:\b(?:status|errno|sqlstate|signal|exited with|exit)|(?:\b(?:status|error|exit|response|with)[ _]?|["(])code)\W{1,4}$/i
/** A number from 300 to 599 needs less to count as a status of HTTP or SMTP. */
const beforeStatus =
  /(?:^|[:([>*] ?|\b(?:https?(?:\/[\d.]+)?|smtp|code|error|failed|with|got|received|returned|responded|response|replied|answered)(?: an?)?\W{1,3})$/i
const afterStatus = /^ \(?(?:[A-Z][a-z]|error|status|response)/
/** These count anywhere but after a thing's name: a group too many deletes no wrong job. */
const commonStatus = /^(?:40[0-9]|41[035]|42[29]|50[0-4]|529)$/
const beforeId =
  /(?:[#/]|(?:\bid|_id|Id|ID)\W+|(?:^| )(?:[Uu]ser|[Cc]ustomer|[Oo]rder|[Jj]ob|row|line|position) )$/
const unit = /^ (?:ms|bytes|(?:milli)?seconds|rows|items)\b/
const namedCode = /^(?:(?:ORA-|SQLSTATE)\d{5}|(?:http|status|code)[_:-]?[3-5]\d\d)$/i

/** Whether the data has the text as it is, or as a string of JSON has it. */
export function dataHasLiteral(data: string, text: string): boolean {
  if (data.includes(text)) return true
  return data.includes('\\') && data.includes(JSON.stringify(text).slice(1, -1))
}

/** Tests a job's data. Screens indent JSON, so the spaces between its tokens do not count. */
export function dataContains(data: string, text: string): boolean {
  if (dataHasLiteral(data, text)) return true
  if (!/":|[[{]/.test(text)) return false
  // Most jobs lack one of the words, which is much quicker to find out.
  if (!text.split(/[\s:,[\]{}]+/).every(word => data.includes(word))) return false
  const compact = withoutIndentation(data)
  // The text may begin inside a string, as in `id": 7`.
  const part = /^[^"]*":/.test(text)
    ? withoutIndentation(`"${text}`).slice(1)
    : withoutIndentation(text)
  // 7 must not find 70.
  const ends = /":-?[\d.]+$/.test(part) ? [',', '}'] : ['']
  return ends.some(end => compact.includes(part + end))
}

function withoutIndentation(json: string): string {
  return json.replace(/("[^"\\]*(?:\\.[^"\\]*)*"?)|\s+/g, '$1')
}

/** The frames of a stack trace are left out: their paths and line numbers match too much. */
export function errorContains({ error, stack }: StoredError, text: string): boolean {
  if (error?.includes(text)) return true
  return stack?.includes(text) === true && stack.replace(frames, '').includes(text)
}

export function errorPattern({ error = '', stack = '' }: StoredError): string {
  const head = masked(gistOf(error))
  const last = [...stack.matchAll(inner)].at(-1)
  const cause = last && gistOf(stack.slice(last.index + last[0].length).split(afterMessage, 1)[0])
  const text = cause === undefined ? head : `${head}, caused by ${masked(cause)}`
  const code = [...stack.matchAll(codes)].at(-1)?.[1]
  const status = [...stack.matchAll(statuses)].map(match => match[1])
  const shown = text.split(/[^\w.-]+/)
  const more = [...new Set([code, ...status])].filter(each => each && !shown.includes(each))
  return more.length === 0 ? text : `${text} (${more.join(', ')})`
}

/** The first line of a message, and what follows if that line only introduces it. */
function gistOf(message = ''): string {
  const text = message.slice(0, 4 * readLength).trim()
  const [first = '', ...rest] = text.split('\n').flatMap(line => line.trim() || [])
  if (/[[{]$/.test(first)) {
    // Zod's message is its issues as JSON. The same issue in many items of an array counts once.
    const found = [...text.matchAll(issues)].map(([, path, issue, issueFirst, pathLast]) => {
      const keys = (path ?? pathLast ?? '').replace(/["\s]/g, '').split(',')
      const field = keys.filter(key => !/^\d*$/.test(key)).join('.')
      return `${field}${field && ': '}${(issue ?? issueFirst ?? '').replaceAll('\\"', '"')}`
    })
    if (found.length === 0) return [first, ...rest].join(' ')
    return first.slice(0, -1) + [...new Set(found)].join('; ')
  }
  // Prisma has the call in the next line, then source code, and the reason in the last line.
  if (first.endsWith(':')) return [...new Set([first, rest[0], rest.at(-1)])].join(' ')
  return [first, ...rest.filter(line => /^[→✖]/.test(line))].join(' ')
}

/** Two 24-bit FNV-1a hashes with different primes, as hex. */
export function errorGroupId(pattern: string): string {
  let [a, b] = [0x811c9dc5, 0x811c9dc5]
  for (let i = 0; i < pattern.length; i++) {
    a = Math.imul(a ^ pattern.charCodeAt(i), 0x01000193)
    b = Math.imul(b ^ pattern.charCodeAt(i), 0x5bd1e995)
  }
  return [a, b].map(hash => (hash >>> 8).toString(16).padStart(6, '0')).join('')
}

/** Counts a job in `groups`, whose keys are patterns. */
export function countError(groups: Map<string, ErrorGroup>, error: StoredError, at: number): void {
  const pattern = errorPattern(error)
  const { id = errorGroupId(pattern), count = 0, lastAt = at } = groups.get(pattern) ?? {}
  groups.set(pattern, { id, pattern, count: count + 1, lastAt: Math.max(at, lastAt) })
}

function masked(line: string): string {
  return line
    .slice(0, readLength)
    .replace(urls, '*')
    .replace(unresolved, '$1 *')
    .replace(words, maskedWord)
    .replace(/\[\*\]/g, '*')
    .replace(/\*(?:[ ,/]*\*)+/g, '*')
    .slice(0, patternLength)
    .replace(/[ :]+$/, '')
}

/** Punctuation at the end is no part of the word. A pattern for that would take quadratic time. */
function maskedWord(text: string, at: number, line: string): string {
  let end = text.length
  while (end > 0 && '@.:+-'.includes(text.charAt(end - 1))) end -= 1
  const word = text.slice(0, end)
  if (!varying.test(word) && !isRandom(word)) return text
  const [before, after] = [
    line.slice(Math.max(0, at - 24), at),
    line.slice(at + end, at + end + 16),
  ]
  return isCode(word, before, after) ? text : `*${text.slice(end)}`
}

/** Jobs that got a 429 need another remedy than those that got a 404. */
function isCode(word: string, before: string, after: string): boolean {
  // In JSON without spaces, the colon is a part of the word.
  if (word.startsWith(':')) return beforeCode.test(before) && /^:-?\d{1,5}$/.test(word)
  if (namedCode.test(word)) return true
  if (!/^-?[\dA-Z]{1,6}$/.test(word) || unit.test(after)) return false
  if (beforeCode.test(before)) return true
  if (!/^[3-5][0-5]\d$/.test(word) || beforeId.test(before)) return false
  return commonStatus.test(word) || beforeStatus.test(before) || afterStatus.test(after)
}

/** An id without a digit. A name in camel case has fewer capitals, and a constant only such. */
function isRandom(word: string): boolean {
  if (word.length < 12) return false
  const capitals = word.replace(/[^A-Z]/g, '').length
  return capitals >= 0.3 * word.length && /[a-z]/.test(word)
}
