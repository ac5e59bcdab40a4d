// Names an SQL statement by its verb and table. No part of a literal or comment may reach a name.

/** These statements only prepare others. */
export const unnamedInSql = /^(BEGIN|START|SET|SHOW|DEALLOCATE|)$/

/** Each matches the next token: as `value` if it is a literal or comment, as `name` if quoted. */
const tokens = {
  postgres:
    /(?<value>--[^\r\n]*|[Ee]'(?:\\.|''|[^'\\])*(?:'|\\?$)|(?<tag>\$(?:[A-Za-z_\u0080-\uffff][\w\u0080-\uffff]*)?\$).*?(?:\k<tag>|$))|(?<plain>'[^']*'?)|"(?<name>[^"]*)"?|[A-Za-z_\u0080-\uffff][\w$\u0080-\uffff]*|\/\*|./sy,
  mysql:
    /(?<value>(?:#|--(?=[\0- ]))[^\n]*|\/\*.*?(?:\*\/|$))|(?<plain>'[^']*'?|"[^"]*"?)|`(?<name>[^`]*)`?|./sy,
}
type Dialect = keyof typeof tokens

/** A query whose first statement only prepares the rest is named as `UPDATE a after SET`. */
export function statementName(sql: string, dialect: Dialect): string {
  const text = withoutValues(sql, dialect).replace(/^\s*BEGIN\s*;/i, '')
  const whole = verbAndTable(text)
  if (!unnamedInSql.test(whole)) return whole
  const statements = text.split(';').map(verbAndTable)
  const later = statements.find(each => !unnamedInSql.test(each))
  return later === undefined ? whole : `${later} after ${whole}`
}

function withoutValues(sql: string, dialect: Dialect): string {
  const token = new RegExp(tokens[dialect])
  let text = ''
  for (let match = token.exec(sql); match !== null; match = token.exec(sql)) {
    const { value, plain, name } = match.groups ?? {}
    // A setting of the session decides whether this quote ends the literal, so the rest is unknown.
    if (plain !== undefined && endsInEscape(plain)) return `${text};statement`
    if (match[0] === '/*') token.lastIndex = endOfNestedComment(sql, token.lastIndex)
    if (match[0] === '/*' || (value ?? plain) !== undefined) text += ' '
    else text += name?.replace(/[^\w.].*/s, ' ') ?? match[0]
  }
  return text
}

/** Whether an odd number of backslashes comes before the last character. */
function endsInEscape(literal: string): boolean {
  let count = 0
  while (literal.at(-2 - count) === '\\') count += 1
  return count % 2 === 1
}

function endOfNestedComment(sql: string, from: number): number {
  const marks = /\/\*|\*\//g
  marks.lastIndex = from
  for (let depth = 1; depth > 0;) {
    const mark = marks.exec(sql)?.[0]
    if (mark === undefined) return sql.length
    depth += mark === '/*' ? 1 : -1
  }
  return marks.lastIndex
}

function verbAndTable(text: string): string {
  const verb = /[a-z]+/i.exec(text)?.[0].toUpperCase() ?? ''
  const write = /(?:^|[()])\s*(INSERT\s+INTO|UPDATE|DELETE\s+FROM)\s+([\w.]{1,100})/i.exec(text)
  if (write) return `${write[1]?.toUpperCase().replace(/\s+/, ' ')} ${write[2]}`
  // A number after FROM is a value, as in `IS DISTINCT FROM 4711`.
  const table = /\bFROM\s+([a-z_][\w.]{0,99})/i.exec(text)?.[1]
  return table === undefined ? verb : `${verb} FROM ${table}`
}
