// Names the requests to a dependency. The first bytes of a connection tell its protocol. A name has
// only verbs, tables and paths, and no values, keys, headers or queries.

import type { Protocol, Request } from './relay.ts'

/** Names the request that begins in a chunk. `isAnswered` says that the server has sent last. */
type Namer = (chunk: Buffer, isAnswered: boolean) => Request | undefined

const httpLine = /^([A-Z]{3,7}) (\/[^\s?#;]*)\S* HTTP\/1/
const redisCommand = /^\*\d+\r\n\$\d+\r\n([a-z._]{1,30})\r\n/gim
/** They set up a connection, or wait for work. */
const unnamedInRedis =
  /^(AUTH|HELLO|CLIENT|INFO|SELECT|PING|QUIT|[PS]?SUBSCRIBE|B[LRZ]M?(POP|MOVE).*|XREAD.*)$/
const tlsRecord = { handshake: 0x16, data: 0x17 }
/** The first half of the code in PostgreSQL's StartupMessage and SSLRequest. */
const postgresCodes = { startup: 3, encryption: 1234 }
const maxStatements = 10_000

export function dependencyProtocol(): Protocol {
  let namer: Namer | undefined
  let isAnswered = true
  const open: Request[] = []
  return {
    fromClient(bytes) {
      if (namer === undefined) {
        const code =
          bytes.length >= 8 && bytes.readInt32BE() === bytes.length && bytes.readInt16BE(4)
        if (code === postgresCodes.startup) namer = postgres()
        if (namer !== undefined || code === postgresCodes.encryption) return [{ bytes }]
        if (bytes[0] === tlsRecord.handshake) namer = tls
        else if (/^\*\d+\r\n/.test(bytes.toString('latin1'))) namer = redis
        else namer = httpLine.test(bytes.toString('latin1')) ? http : unknown
      }
      const request = namer(bytes, isAnswered)
      // The end of a TLS handshake may get no response.
      isAnswered &&= request === undefined
      if (request !== undefined) open.push(request)
      return [{ bytes, request }]
    },
    fromServer(bytes) {
      if (bytes.toString('latin1', 0, 12) === 'HTTP/1.1 100') return [{ bytes, answers: [] }]
      isAnswered = true
      return [{ bytes, answers: open.splice(0) }]
    },
  }
}

const unknown: Namer = (_, isAnswered) => (isAnswered ? { name: 'request' } : undefined)

const tls: Namer = (chunk, isAnswered) => {
  for (let at = 0; isAnswered && at + 5 <= chunk.length; at += 5 + chunk.readUInt16BE(at + 3))
    if (chunk[at] === tlsRecord.data) return { name: 'encrypted request' }
  return undefined
}

const http: Namer = chunk => {
  const [, method, path] = httpLine.exec(chunk.toString('latin1')) ?? []
  if (path === undefined) return undefined
  const parts = path.split('/', 8).map(part => (/^([a-z_.-]{0,20}|v\d)$/.test(part) ? part : '*'))
  const respond =
    'HTTP/1.1 503 Service Unavailable\r\nConnection: close\r\nContent-Length: 0\r\n\r\n'
  return { name: `${method} ${parts.join('/')}`, refuse: () => ({ error: 'status 503', respond }) }
}

const redis: Namer = chunk => {
  const text = chunk.toString('latin1')
  const commands = [...text.matchAll(redisCommand)].map(([, name = '']) => name.toUpperCase())
  const name = commands.find(each => !unnamedInRedis.test(each))
  if (name === undefined || !text.startsWith('*')) return undefined
  const isAlone = commands.length === 1 && text.endsWith('\r\n') && !/^(MULTI|EXEC)$/.test(name)
  const send = Buffer.from('*1\r\n$14\r\nINJECTED_FAULT\r\n')
  return { name, refuse: isAlone ? () => ({ error: 'an error reply', send }) : undefined }
}

/** A message is a type byte and a length. Query and Bind run a statement; Parse prepares one. */
function postgres(): Namer {
  const prepared = new Map<string, string>()
  /** A split header, and the bytes of a split body that are still to come. */
  let [header, missing]: [Buffer, number] = [Buffer.alloc(0), 0]
  let [previous, isBetweenRequests] = ['', true]
  return chunk => {
    const bytes = Buffer.concat([header, chunk])
    const names: string[] = []
    let [at, types] = [missing, '']
    while (at + 5 <= bytes.length) {
      const type = bytes.toString('latin1', at, at + 1)
      const end = at + 1 + bytes.readUInt32BE(at + 1)
      const [first = '', second = ''] = bytes.toString('utf8', at + 5, end).split('\0', 2)
      if (type === 'P' && prepared.size >= maxStatements) prepared.clear()
      if (type === 'P') prepared.set(first, statementName(second))
      if (type === 'B') names.push(prepared.get(second) ?? 'statement')
      if (type === 'Q') names.push(statementName(first))
      types += type
      at = end
    }
    header = bytes.subarray(at)
    missing = Math.max(0, at - bytes.length)
    const isWhole = isBetweenRequests && at === bytes.length && /^[^QS]*[QS]$/.test(types)
    isBetweenRequests = at === bytes.length && /[QSp]$/.test(types)
    const verb = names.find(each => !/^(BEGIN|START|SET|SHOW|DEALLOCATE|)$/.test(each))
    if (verb === undefined) return undefined
    const ends = verb === 'COMMIT' || verb === 'ROLLBACK'
    const name = ends && previous ? `${verb} after ${previous}` : verb
    previous = ends ? '' : verb
    const refuse = () => ({ error: 'SQLSTATE 57014, as for a timeout', send: failingQuery() })
    return { name, refuse: isWhole && !ends ? refuse : undefined }
  }
}

/** The server raises the error, so that it aborts an open transaction as a real one does. */
function failingQuery(): Buffer {
  const query = Buffer.from(
    "Q....DO $$BEGIN RAISE 'injected fault' USING ERRCODE = '57014'; END$$\0",
  )
  query.writeInt32BE(query.length - 1, 1)
  return query
}

const commentOrLiteral = /--.*|\/\*[\s\S]*?(\*\/|$)|'(\\.|[^'])*('|$)|(\$[a-z_]*\$)[\s\S]*?(\4|$)/gi

function statementName(sql: string): string {
  const text = sql
    .replace(commentOrLiteral, ' ')
    .replace(/^\s*BEGIN\s*;/i, '')
    .replaceAll('"', '')
  const verb = /[a-z]+/i.exec(text)?.[0].toUpperCase() ?? ''
  const write = /(?:^|[()])\s*(INSERT\s+INTO|UPDATE|DELETE\s+FROM)\s+([\w.]{1,100})/i.exec(text)
  if (write) return `${write[1]?.toUpperCase().replace(/\s+/, ' ')} ${write[2]}`
  const table = /\bFROM\s+([\w.]{1,100})/i.exec(text)?.[1]
  return table === undefined ? verb : `${verb} FROM ${table}`
}
