// Names the requests to a dependency. The first bytes of a connection tell its protocol. A name has
// only verbs, tables and routes, and no values, keys, headers or queries. Programs keep names and
// numbers in `only` and `skip`, so a request that a release has not counted needs a new name.

import { endOfMongo, endOfPostgres, endOfRedis, Framer } from './framing.ts'
import { requestName } from './path-names.ts'
import type { Protocol, Request } from './relay.ts'
import { statementName, unnamedInSql } from './statement-names.ts'

/**
 * Names the request that begins in some whole messages, or in a chunk if there is no framer.
 * `isAnswered` says that no request waits for a response.
 */
type Namer = (messages: readonly Buffer[], isAnswered: boolean) => Request | undefined

type Reader = readonly [Namer, Framer?]

const httpLine = /^([A-Z]{3,7}) (\/[^\s?#;]*)\S* HTTP\/1/
const redisCommand = /^\*\d+\r\n\$\d+\r\n([a-z._]{1,30})\r\n/i
/** They set up a connection, or wait for work. */
const unnamedInRedis =
  /^(AUTH|HELLO|CLIENT|INFO|SELECT|PING|QUIT|[PS]?SUBSCRIBE|B[LRZ]M?(POP|MOVE).*|XREAD.*)$/
const tlsRecord = { handshake: 0x16, data: 0x17 }
/** The first half of the code in PostgreSQL's StartupMessage and SSLRequest. */
const postgresCodes = { startup: 3, encryption: 1234 }
const maxStatements = 10_000
/** A name is taken from the start of a statement. */
const maxNamedBytes = 64 * 1024
const afterSetUp = / after \w+$/
const mongoOpcodes = { query: 2004, message: 2013 }
const mysqlGreeting = 10
const mysqlCommands = { query: 3, prepare: 22, execute: 23 }
const unansweredInMysql: Readonly<Record<number, string>> = { 1: 'QUIT', 24: 'DATA', 25: 'CLOSE' }

export function dependencyProtocol(): Protocol {
  let reader: Reader | undefined
  let [isAnswered, hasClientSent] = [true, false]
  const open: Request[] = []
  return {
    fromClient(chunk) {
      hasClientSent = true
      if (reader === undefined) {
        const code =
          chunk.length >= 8 && chunk.readInt32BE() === chunk.length && chunk.readInt16BE(4)
        if (code === postgresCodes.startup) reader = [postgres(), new Framer(endOfPostgres)]
        if (reader !== undefined || code === postgresCodes.encryption) return [{ bytes: chunk }]
        reader = readerOf(chunk)
      }
      const [namer, framer] = reader
      const messages = framer?.push(chunk) ?? [chunk]
      if (messages.length === 0) return []
      const named = namer(messages, open.length === 0)
      const request = named && { ...named, isUncounted: !isAnswered }
      // The end of a TLS handshake may get no response.
      isAnswered &&= request === undefined
      if (request !== undefined && !request.hasNoResponse) open.push(request)
      return [{ bytes: Buffer.concat(messages), request }]
    },
    fromServer(bytes) {
      if (!hasClientSent && bytes[3] === 0 && bytes[4] === mysqlGreeting) reader = [mysql()]
      if (bytes.toString('latin1', 0, 12) === 'HTTP/1.1 100') return [{ bytes, answers: [] }]
      isAnswered = true
      return [{ bytes, answers: open.splice(0) }]
    },
  }
}

function readerOf(first: Buffer): Reader {
  const text = first.toString('latin1')
  const isWhole = first.length >= 16 && first.readInt32LE() === first.length
  if (isWhole && Object.values(mongoOpcodes).includes(first.readInt32LE(12)))
    return [mongo(), new Framer(endOfMongo)]
  if (first[0] === tlsRecord.handshake) return [tls]
  if (/^\*\d+\r\n/.test(text)) return [redis, new Framer(endOfRedis)]
  return [httpLine.test(text) ? http : unknown]
}

const unknown: Namer = (_, isAnswered) => (isAnswered ? { name: 'request' } : undefined)

const tls: Namer = ([chunk = Buffer.alloc(0)], isAnswered) => {
  for (let at = 0; isAnswered && at + 5 <= chunk.length; at += 5 + chunk.readUInt16BE(at + 3))
    if (chunk[at] === tlsRecord.data) return { name: 'encrypted request' }
  return undefined
}

/** After its handshake, a driver repeats `hello` on a timer, without a session. */
function mongo(): Namer {
  let count = 0
  return ([message = Buffer.alloc(0)]) => {
    count += 1
    const opcode = message.length > 26 && message.readInt32LE(12)
    const isModern = opcode === mongoOpcodes.message
    if (!isModern && opcode !== mongoOpcodes.query) return { name: 'request' }
    // A sequence of documents may come before the command, and a namespace before a query.
    const modernAt = message[20] === 1 ? 22 + message.readUInt32LE(21) : 21
    const at = isModern ? modernAt : message.indexOf(0, 20) + 9
    const text = message.toString('latin1', at + 4, at + 200)
    const [, type, command = '', target] = /^(.)(\w+)\0(?:.{4}([\w.-]+)\0)?/s.exec(text) ?? []
    if (count > 1 && /^(hello|ismaster)$/i.test(command) && !message.includes('lsid\0')) return
    const hasNoResponse = isModern && (message.readUInt32LE(16) & 2) !== 0
    const detail = type === '\x02' && target ? `${command} ${target}` : command
    return { name: 'request', detail, hasNoResponse }
  }
}

/** A command is a packet with the number 0. Some have no response, and may precede another. */
function mysql(): Namer {
  const { query, prepare, execute } = mysqlCommands
  let isEncrypted = false
  return ([chunk = Buffer.alloc(0)], isAnswered) => {
    // The request for TLS is the only packet of 32 bytes with the number 1.
    isEncrypted ||= chunk.toString('hex', 0, 4) === '20000001'
    let unanswered: string | undefined
    for (let at = 0; isAnswered && at < chunk.length; at += 4 + chunk.readUIntLE(at, 3)) {
      if (isEncrypted || at + 5 > chunk.length) return { name: 'request' }
      if (chunk[at + 3] !== 0) return { name: 'request', detail: 'login' }
      const command = chunk.readUInt8(at + 4)
      unanswered = unansweredInMysql[command]
      if (unanswered !== undefined) continue
      if (command !== query && command !== prepare)
        return { name: 'request', detail: command === execute ? 'EXECUTE' : `command ${command}` }
      const name = statementName(chunk.toString('utf8', at + 5), 'mysql')
      return { name: 'request', detail: command === prepare ? `PREPARE ${name}` : name }
    }
    return unanswered ? { name: 'request', detail: unanswered, hasNoResponse: true } : undefined
  }
}

const http: Namer = ([chunk]) => {
  const [, method = '', path] = httpLine.exec(chunk?.toString('latin1') ?? '') ?? []
  if (path === undefined) return undefined
  const respond =
    'HTTP/1.1 503 Service Unavailable\r\nConnection: close\r\nContent-Length: 0\r\n\r\n'
  return { name: requestName(method, path), refuse: () => ({ error: 'status 503', respond }) }
}

const redis: Namer = messages => {
  const name = messages
    .flatMap(each => redisCommand.exec(each.toString('latin1', 0, 64))?.[1]?.toUpperCase() ?? [])
    .find(each => !unnamedInRedis.test(each))
  if (name === undefined) return undefined
  const isAlone = messages.length === 1 && !/^(MULTI|EXEC)$/.test(name)
  const send = Buffer.from('*1\r\n$14\r\nINJECTED_FAULT\r\n')
  return { name, refuse: isAlone ? () => ({ error: 'an error reply', send }) : undefined }
}

/** Query and Bind run a statement; Parse prepares one. */
function postgres(): Namer {
  const prepared = new Map<string, string>()
  let [previous, isBetweenRequests] = ['', true]
  return messages => {
    const names: string[] = []
    let types = ''
    for (const message of messages) {
      const type = message.toString('latin1', 0, 1)
      const [first = '', second = ''] = message.toString('utf8', 5, maxNamedBytes).split('\0', 2)
      if (type === 'P' && prepared.size >= maxStatements) prepared.clear()
      if (type === 'P') prepared.set(first, statementName(second, 'postgres'))
      if (type === 'B') names.push(prepared.get(second) ?? 'statement')
      if (type === 'Q') names.push(statementName(first, 'postgres'))
      types += type
    }
    const isWhole = isBetweenRequests && /^[^QS]*[QS]$/.test(types)
    isBetweenRequests = /[QSp]$/.test(types)
    const named = names.filter(each => !unnamedInSql.test(each))
    const verb = named.find(each => !afterSetUp.test(each)) ?? named[0]
    if (verb === undefined) return undefined
    const ends = verb === 'COMMIT' || verb === 'ROLLBACK'
    const name = ends && previous ? `${verb} after ${previous}` : verb
    if (!afterSetUp.test(verb)) previous = ends ? '' : verb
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
