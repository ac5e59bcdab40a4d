import { expect, test } from 'vitest'
import { dependencyProtocol } from './dependency-protocols.ts'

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
  return chunks.flatMap(chunk => {
    const pieces = protocol.fromClient(Buffer.from(chunk))
    expect(Buffer.concat(pieces.map(({ bytes }) => bytes))).toEqual(Buffer.from(chunk))
    protocol.fromServer(Buffer.from('N'))
    return pieces.flatMap(({ request }) => request?.name ?? [])
  })
}

test.each([
  ['/* from x */ insert  into "app"."charges" values (1)', 'INSERT INTO app.charges'],
  ["SELECT 'from secret', $a$ from secret $a$ FROM t FOR UPDATE SKIP LOCKED", 'SELECT FROM t'],
  ['WITH due AS (SELECT 1 FROM a) UPDATE b SET c = 1', 'UPDATE b'],
  ['BEGIN; DELETE FROM a; COMMIT', 'DELETE FROM a'],
  ["ALTER ROLE a PASSWORD 'secret'", 'ALTER'],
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

test('other protocols and TLS have requests without details', () => {
  expect(names('login secret', 'go')).toEqual(['request', 'request'])
  const records = ['160301000100', '170303000100'].map(hex => Buffer.from(hex, 'hex'))
  expect(names(sslRequest, ...records)).toEqual(['encrypted request'])
})
