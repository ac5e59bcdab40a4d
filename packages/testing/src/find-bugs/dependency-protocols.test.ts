import { expect, test } from 'vitest'
import { dependencyProtocol } from './dependency-protocols.ts'
import { parsePlan } from './plan.ts'

const startup = Buffer.from('0000000800030000', 'hex')
const sslRequest = Buffer.from('0000000804d2162f', 'hex')

function message(type: string, ...texts: string[]): Buffer {
  const bytes = Buffer.from(`${type}....${texts.map(text => `${text}\0`).join('')}`)
  bytes.writeInt32BE(bytes.length - 1, 1)
  return bytes
}

/** The server responds to each chunk. */
function names(...chunks: (string | Buffer)[]): string[] {
  const protocol = dependencyProtocol()
  const passed: Buffer[] = []
  const found = chunks.flatMap(chunk => {
    const pieces = protocol.fromClient(Buffer.from(chunk))
    passed.push(...pieces.map(({ bytes }) => bytes))
    protocol.fromServer(Buffer.from('N'))
    return pieces.flatMap(({ request }) => request?.detail ?? request?.name ?? [])
  })
  expect(Buffer.concat(passed).equals(Buffer.concat(chunks.map(each => Buffer.from(each))))).toBe(
    true,
  )
  return found
}

test.each([
  ['/* from x */ insert  into "app"."charges" values (1)', 'INSERT INTO app.charges'],
  ["SELECT 'from secret', $a$ from secret $a$ FROM t FOR UPDATE SKIP LOCKED", 'SELECT FROM t'],
  ['WITH due AS (SELECT 1 FROM a) UPDATE b SET c = 1', 'UPDATE b'],
  ['BEGIN; DELETE FROM a; COMMIT', 'DELETE FROM a'],
  ["SET LOCAL lock_timeout = '2s'; INSERT INTO a VALUES (1)", 'INSERT INTO a after SET'],
  ["BEGIN ISOLATION LEVEL SERIALIZABLE; SET a = ';'; UPDATE b SET c = 1", 'UPDATE b after BEGIN'],
  ['START TRANSACTION; ; SELECT 1 FROM a', 'START FROM a'],
  ["ALTER ROLE a PASSWORD 'secret'", 'ALTER'],
  ["SELECT note('C:\\', 'sent from alice')", 'SELECT'],
  ["SELECT note('it\\'s from alice')", 'SELECT'],
  ["SET a = 'C:\\'; UPDATE b SET c = 'from alice'", 'STATEMENT after SET'],
  ["SELECT 'C:\\\\', 'it''s from alice', E'it\\'s''\\' from alice' FROM t", 'SELECT FROM t'],
  ['SELECT $a1$ from alice $a1$, $a$ $A$ from alice $a$, $é$ from alice $é$', 'SELECT'],
  ["SELECT a$b$, '$b$ from alice' FROM t", 'SELECT FROM t'],
  [`SELECT "it's", 'from alice', 1 AS "sent from alice" FROM t`, 'SELECT FROM t'],
  ['SELECT /* a /* b */ from alice */ 1 FROM t', 'SELECT FROM t'],
  ['SELECT 1 IS DISTINCT FROM 4711', 'SELECT'],
])('%s is named by its verb and table', (sql, name) => {
  expect(names(sslRequest, startup, message('p', 'secret'), message('Q', sql))).toEqual([name])
})

test('a prepared statement keeps its name, and a commit names its last statement', () => {
  const [parse, bind] = [message('P', 's1', 'UPDATE a SET b = $1'), message('B', '', 's1')]
  const chunks = [message('Q', 'BEGIN'), parse, bind, bind, message('Q', 'commit')]
  expect(names(startup, ...chunks)).toEqual(['UPDATE a', 'UPDATE a', 'COMMIT after UPDATE a'])
})

test('a message that is split anywhere does not hide the next one', () => {
  const [data, query] = [message('d', 'Q is no query'), message('Q', 'SELECT 1')]
  for (let at = 1; at < data.length; at++)
    expect(names(startup, data.subarray(0, at), data.subarray(at), query)).toEqual(['SELECT'])
})

test('the names of Redis and HTTP requests have no keys, tokens or queries', () => {
  const command = (name: string): string => `*2\r\n$${name.length}\r\n${name}\r\n$6\r\nsecret\r\n`
  expect(names(command('auth'), command('incr'), command('brpop'))).toEqual(['INCR'])
  const request = 'POST /v1/hooks/Xy12?key=secret HTTP/1.1\r\nAuthorization: secret\r\n\r\n'
  expect(names(request, 'its body')).toEqual(['POST /v1/hooks/*'])
})

test('no word of a path appears in a name unless it is a common one', () => {
  const paths = ['/users/alice', '/reset/opensesame', '/alice/orders', '/a/1/zig', '/a/1/zag']
  const found = names(...paths.map(path => `GET ${path} HTTP/1.1\r\n\r\n`))
  expect(found.join()).not.toMatch(/alice|sesame|zig/)
  expect(found[0]).toMatch(/^GET \/users\/~\w{3}$/)
  expect(new Set(found).size).toBe(paths.length)
})

test('`only` takes a path as a report has it, or with its words', () => {
  const [name] = names('GET /orders/7/zig HTTP/1.1\r\n\r\n')
  for (const text of [name, 'GET /orders/*/zig'])
    expect(parsePlan(`fail:API ${text}#2`)).toEqual([
      { kind: 'fail', point: `API ${name}`, nth: 2 },
    ])
})

test('other protocols and TLS have requests without details', () => {
  expect(names('login secret', 'go')).toEqual(['request', 'request'])
  const records = ['160301000100', '170303000100'].map(hex => Buffer.from(hex, 'hex'))
  expect(names(sslRequest, ...records)).toEqual(['encrypted request'])
})

test('a query that is split anywhere keeps its name', () => {
  const query = message('Q', 'SET a = 1; UPDATE b SET c = 1')
  for (let at = 1; at < query.length; at++)
    expect(names(startup, query.subarray(0, at), query.subarray(at))).toEqual([
      'UPDATE b after SET',
    ])
})

test('a Redis command is refused as a whole, wherever it is split and whatever its value has', () => {
  const value = 'FLUSHALL\r\n*1\r\n$3\r\nDEL\r\n'
  const command = Buffer.from(`*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$${value.length}\r\n${value}\r\n`)
  for (let at = 1; at < command.length; at++) {
    const protocol = dependencyProtocol()
    protocol.fromClient(Buffer.from('*1\r\n$4\r\nPING\r\n'))
    expect(protocol.fromClient(command.subarray(0, at))).toEqual([])
    expect(protocol.fromClient(command.subarray(at))).toEqual([
      { bytes: command, request: expect.objectContaining({ refuse: expect.any(Function) }) },
    ])
  }
})

test('a write that follows SET changes neither the number nor the name of another request', () => {
  const queries = ['UPDATE a SET b = 1', 'SET c = 1; UPDATE a SET b = 2', 'COMMIT']
  expect(names(startup, ...queries.map(each => message('Q', each)))).toEqual([
    'UPDATE a',
    'UPDATE a after SET',
    'COMMIT after UPDATE a',
  ])
})

test('requests keep their names after an inline command or a large value', () => {
  const get = '*1\r\n$3\r\nGET\r\n'
  expect(names(get, 'PING\r\n', get)).toEqual(['GET', 'GET'])
  const head = '*2\r\n$3\r\nSET\r\n$17000000\r\n'
  expect(names(head, Buffer.alloc(17_000_000), '\r\n', get)).toEqual(['SET', 'GET'])
})

test("MongoDB's handshake and commands count, but not its heartbeats", () => {
  const command = (name: string): Buffer => {
    const bytes = Buffer.from(`${'\0'.repeat(25)}\x02${name}\0\x06\0\0\0posts\0\0`)
    bytes.writeInt32LE(bytes.length)
    bytes.writeInt32LE(2013, 12)
    return bytes
  }
  const handshake = Buffer.from(`${'\0'.repeat(20)}admin.$cmd\0${'.'.repeat(12)}\x10isMaster\0....`)
  handshake.writeInt32LE(handshake.length)
  handshake.writeInt32LE(2004, 12)
  const later = ['hello', 'insert', 'ping'].map(command)
  expect(names(handshake, ...later, handshake)).toEqual(['isMaster', 'insert posts', 'ping posts'])
})

test.each([
  `SELECT 'a"b', "from alice" FROM t`,
  `SELECT 'a"b', 'c"', 'from alice' FROM t`,
  'SELECT 1 # from alice\nFROM t',
  "SELECT 1--1, 'a\nfrom alice' FROM t",
  "SELECT `it's`, 'from alice' FROM t WHERE a = 'it\\'s from alice'",
])('the name of %j in MySQL has no value', sql => {
  const protocol = dependencyProtocol()
  protocol.fromServer(Buffer.from('\x06\0\0\0\n8.4.0'))
  const [piece] = protocol.fromClient(
    Buffer.from(`${String.fromCharCode(sql.length + 1)}\0\0\0\x03${sql}`),
  )
  expect(piece?.request?.detail).toBe('SELECT FROM t')
})

test("MySQL's command without a response has the number, and the next is named without one", () => {
  const packet = (text: string): string => `${String.fromCharCode(text.length)}\0\0\0${text}`
  const protocol = dependencyProtocol()
  protocol.fromServer(Buffer.from(packet('\n8.4.0')))
  const send = (text: string): unknown => protocol.fromClient(Buffer.from(text))[0]?.request
  const [close, query] = [packet('\x19abcd'), packet('\x03SELECT "from secret" FROM `a`')]
  expect(send(close)).toMatchObject({ detail: 'CLOSE', hasNoResponse: true, isUncounted: false })
  expect(send(query)).toMatchObject({ detail: 'SELECT FROM a', isUncounted: true })
  expect(protocol.fromServer(Buffer.from('ok'))[0]?.answers).toHaveLength(1)
  expect(send(close + query)).toMatchObject({ detail: 'SELECT FROM a', isUncounted: false })
})
