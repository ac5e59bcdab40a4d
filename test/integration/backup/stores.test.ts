// The contract of `ObjectStore` for the simulated store, files and a real S3 server, which makes
// results of the simulation hold for the real stores. Then a cluster on that server.

import { randomBytes } from 'node:crypto'
import { readdirSync } from 'node:fs'
import type { ObjectStore } from '@klamm/base/env'
import { temporaryDirectory } from '@klamm/base/fixture'
import { RestorePoint } from '@klamm/broker/restore'
import { startBroker } from '@klamm/cluster'
import { openObjectStore } from '@klamm/node/objects/open-object-store'
import { SimObjectStore, SimWorld } from '@klamm/sim'
import { beforeAll, describe, expect, test } from 'vitest'
import { credentials, guardAws } from '../aws/guard.ts'
import { testCluster } from '../test-cluster.ts'
import { folderUrl } from './folder-url.ts'
import { hasS3Server, type S3Server, startS3Server } from './s3-server.ts'

interface Harness {
  readonly store: ObjectStore
  /** Lets the store's time pass until the work is done. */
  readonly settle?: (work: Promise<void>) => Promise<void>
}

const { signal } = new AbortController()
const root = temporaryDirectory()

const bytesOf = (text: string): Uint8Array => new TextEncoder().encode(text)

async function textIn(store: ObjectStore, key: string, position?: number, length = 1) {
  const range = position === undefined ? undefined : { position, length }
  return new TextDecoder().decode(await store.get(key, range, signal))
}

async function namesIn(store: ObjectStore, folder: string): Promise<string[]> {
  return (await Array.fromAsync(store.list(folder, signal))).flat().sort()
}

const contract: Readonly<Record<string, (store: ObjectStore) => Promise<void>>> = {
  async 'returns what was put last, also if it is empty or large'(store) {
    const large = randomBytes(5 * 2 ** 20)
    for (const bytes of [bytesOf('a'), new Uint8Array(0), large, large.subarray(7, 100_000)]) {
      await store.put('a/k', bytes, signal)
      expect(Buffer.compare(await store.get('a/k', undefined, signal), bytes)).toBe(0)
    }
  },
  async 'returns exactly a range, and calls an object that ends before it corrupt'(store) {
    await store.put('k', bytesOf('0123456789'), signal)
    expect(await textIn(store, 'k', 0, 10)).toBe('0123456789')
    expect(await textIn(store, 'k', 3, 2)).toBe('34')
    expect(await textIn(store, 'k', 9)).toBe('9')
    for (const position of [9, 10, 50]) {
      await expect(textIn(store, 'k', position, 2)).rejects.toMatchObject({ code: 'corrupt' })
    }
  },
  async 'reports a missing object, and deletes one twice'(store) {
    await store.put('a/k', bytesOf('v'), signal)
    for (const key of ['a/k', 'a/k', 'never/there']) await store.delete(key, signal)
    await expect(textIn(store, 'a/k')).rejects.toMatchObject({ code: 'missing' })
    await expect(textIn(store, 'a/k', 0)).rejects.toMatchObject({ code: 'missing' })
    expect(await namesIn(store, 'a/')).toEqual([])
  },
  async 'keeps one object of two racing conditional puts, also against a later one'(store) {
    const claim = async (text: string): Promise<string> => {
      await store.putIfAbsent('k', bytesOf(text), signal)
      return await textIn(store, 'k')
    }
    const [first, second] = await Promise.all([claim('a'), claim('b')])
    expect(['a', 'b']).toContain(first)
    expect([second, await claim('c')]).toEqual([first, first])
  },
  async 'lists only the names directly in a folder'(store) {
    expect(await namesIn(store, '')).toEqual([])
    for (const key of ['a-c', 'a.d', 'a/b', 'a/c/d', 'ab/e']) {
      await store.put(key, bytesOf('v'), signal)
    }
    expect(await namesIn(store, '')).toEqual(['a-c', 'a.d', 'a/', 'ab/'])
    expect(await namesIn(store, 'a/')).toEqual(['b', 'c/'])
    expect(await namesIn(store, 'none/')).toEqual([])
  },
  async 'lists more than a page, while listed objects are deleted'(store) {
    const names = Array.from({ length: 1_050 }, (_, i) => `${i}`)
    for (let i = 0; i < names.length; i += 15) {
      const some = names.slice(i, i + 15)
      await Promise.all(some.map(name => store.put(`f/${name}`, bytesOf('v'), signal)))
    }
    const seen: string[] = []
    for await (const page of store.list('f/', signal)) {
      expect(page.length).toBeLessThan(names.length)
      seen.push(...page)
      for (const name of [page[0], page.at(-1)]) await store.delete(`f/${name}`, signal)
    }
    expect(seen.sort()).toEqual(names.sort())
  },
  async 'rejects with the reason of an aborted signal'(store) {
    const reason = new Error('given up')
    const aborted = AbortSignal.abort(reason)
    await expect(store.put('k', bytesOf('v'), aborted)).rejects.toBe(reason)
    await expect(store.get('k', undefined, aborted)).rejects.toBe(reason)
    await expect(store.delete('k', aborted)).rejects.toBe(reason)
    await expect(Array.fromAsync(store.list('', aborted))).rejects.toBe(reason)
  },
}

function testContract(open: (prefix: string) => Harness): void {
  for (const [i, [name, check]] of Object.entries(contract).entries()) {
    test(name, async () => {
      const { store, settle = work => work } = open(`prefix-${i}`)
      await settle(check(store))
    })
  }
}

describe('the simulated store', () => {
  testContract(() => {
    const world = new SimWorld({ seed: 1 })
    const bucket = new SimObjectStore(world.scheduler, world.random('objects'))
    const store = bucket.view(world.node('a').start().clock)
    return { store, settle: work => world.scheduler.settle(work) }
  })
})

describe('a directory', () => {
  testContract(prefix => ({ store: openObjectStore(folderUrl(root, prefix)) }))

  test('that is missing is unavailable instead of empty, and is not created', async () => {
    const parent = temporaryDirectory(root)
    const store = openObjectStore(`file://${parent}/unmounted`)
    for (const call of [
      () => textIn(store, 'a/k'),
      () => namesIn(store, ''),
      () => namesIn(store, 'a/'),
      () => store.put('k', bytesOf('v'), signal),
      () => store.putIfAbsent('a/b/k', bytesOf('v'), signal),
      () => store.delete('k', signal),
      async () => await store.hasConditionalWrites?.(signal),
    ]) {
      const message = expect.stringContaining('does not exist: mount')
      await expect(call()).rejects.toMatchObject({ code: 'unavailable', message })
    }
    expect(readdirSync(parent)).toEqual([])
  })

  test('has conditional writes, and the check leaves no file', async () => {
    const path = temporaryDirectory(root)
    expect(await openObjectStore(folderUrl(path)).hasConditionalWrites?.(signal)).toBe(true)
    expect(readdirSync(path)).toEqual([])
  })
})

if (!hasS3Server) console.warn('SeaweedFS is not installed, so the tests on S3 are skipped')

describe.skipIf(!hasS3Server)('S3', () => {
  let server: S3Server
  beforeAll(async () => {
    const stack = new AsyncDisposableStack()
    stack.use(await guardAws())
    server = stack.use(await startS3Server())
    return () => stack.disposeAsync()
  })

  testContract(prefix => ({ store: openObjectStore(server.urlOf(prefix)) }))

  test('takes a prefix literally', async () => {
    const store = openObjectStore(server.urlOf("my café/a+b&c=(d)'%41"))
    await store.put('a/k', bytesOf('v'), signal)
    expect([await namesIn(store, 'a/'), await textIn(store, 'a/k')]).toEqual([['k'], 'v'])
  })

  test.each([
    [{ secretAccessKey: 'wrong' }, 'check the secret access key'],
    [{ accessKeyId: 'WRONG' }, 'check the access key id'],
  ])('says what to do about the key %o', async (wrong, advice) => {
    const url = server.urlOf('keys')
    const store = openObjectStore({ url, credentials: () => ({ ...credentials, ...wrong }) })
    const denied = { code: 'denied', message: expect.stringContaining(advice) }
    await expect(textIn(store, 'k')).rejects.toMatchObject(denied)
    await expect(namesIn(store, '')).rejects.toMatchObject(denied)
  })

  test.each(['worker', 'process'] as const)(
    'a broker in a %s gets its keys from the function, and keeps other clusters out',
    async mode => {
      let secretAccessKey = 'wrong'
      const url = server.urlOf(mode)
      const backup = { url, credentials: async () => ({ ...credentials, secretAccessKey }) }
      await using cluster = await testCluster({ zones: 1, mode, backup, logLevel: 'silent' })
      await cluster.serveMetrics(0)
      const health = async () => (await fetch(`${cluster.metricsUrl}/healthz`)).json()
      const admin = cluster.client().admin()
      await admin.createTopics({ topics: [{ topic: 't' }] })
      const messages = [{ value: randomBytes(200_000) }]
      await cluster.client().producer().send({ topic: 't', messages })
      await expect(admin.backUpNow()).rejects.toThrow('check the secret access key')
      expect(await health()).toMatchObject({
        status: 'degraded',
        reasons: [expect.stringMatching(/^no restore point.*check the secret access key$/)],
      })

      secretAccessKey = credentials.secretAccessKey
      await admin.backUpNow()
      expect(await health()).toMatchObject({ status: 'healthy' })
      const point = await RestorePoint.open(openObjectStore(url), {}, signal)
      await point.verify(() => {}, signal)
      expect(point.sizeBytes).toBeGreaterThan(200_000)
      const other = async (): Promise<void> => {
        await using second = await testCluster({ zones: 1, backup: url, logLevel: 'silent' })
        await second.client().admin().backUpNow()
      }
      await expect(other()).rejects.toThrow('the backup of another cluster')
    },
  )

  test('a single instance takes the lease from the one before, with its jobs', async () => {
    const backup = { url: server.urlOf('lease'), restoreIfEmpty: true }
    const options = { mode: 'inline', logLevel: 'silent', env: {}, backup } as const
    const start = () => startBroker({ ...options, dataDirectory: temporaryDirectory(root) })
    await using old = await start()
    await old.ready()
    const { id } = await (await old.client().queue('mail')).add('send', 1)
    await using next = await start()
    await next.ready()
    expect(await (await next.client().queue('mail')).getJob(id)).toMatchObject({ data: 1 })
    await expect
      .poll(async () => (await old.health()).reasons, { timeout: 60_000 })
      .toEqual(['another instance has taken over through the backup'])
  })
})
