// How LMDB behaves when flushes are slow or fail, tested with a shim around its system calls. The
// tests are skipped without a C compiler: the behaviour changes only with the version of lmdb-js.

import { spawnSync } from 'node:child_process'
import { rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { temporaryDirectory } from '@klamm/base/fixture'
import { describe, expect, test } from 'vitest'

const directory = temporaryDirectory()
const shim = join(directory, 'shim.so')
const control = join(directory, 'control')

// While the control file exists, fdatasync waits for the number of ms in that file, or fails if the
// number is negative. With -2, writes fail too.
const source = `
  #define _GNU_SOURCE
  #include <dlfcn.h>
  #include <errno.h>
  #include <stdio.h>
  #include <stdlib.h>
  #include <unistd.h>
  static int controlled(void) {
    FILE *control = fopen(getenv("FLUSH_CONTROL"), "r");
    int ms = 0;
    if (control) {
      if (fscanf(control, "%d", &ms) != 1) ms = 0;
      fclose(control);
    }
    return ms;
  }
  ssize_t pwrite64(int fd, const void *bytes, size_t count, off64_t at) {
    static ssize_t (*real)(int, const void *, size_t, off64_t);
    if (!real) real = dlsym(RTLD_NEXT, "pwrite64");
    if (controlled() == -2) { errno = ENOSPC; return -1; }
    return real(fd, bytes, count, at);
  }
  ssize_t pwrite(int fd, const void *bytes, size_t count, off_t at) {
    return pwrite64(fd, bytes, count, at);
  }
  int fdatasync(int fd) {
    static int (*real)(int);
    if (!real) real = (int (*)(int)) dlsym(RTLD_NEXT, "fdatasync");
    int ms = controlled();
    if (ms < 0) { errno = EIO; return -1; }
    usleep(ms * 1000);
    return real(fd);
  }
`

const canCompile = compile()

describe.runIf(canCompile)('with a shim around LMDB’s system calls', () => {
  test('a commit resolves only after its flush', () => {
    const seen = inChild(`
      const environment = engine.open('a')
      await environment.commit([put('first')])
      control(300)
      const startMs = performance.now()
      await environment.commit([put('second')])
      say({ durableMs: performance.now() - startMs })
    `)
    expect(seen.durableMs).toBeGreaterThanOrEqual(300)
  })

  test('a failed flush fails all later reads and writes, without unhandled rejections', () => {
    const seen = inChild(`
      const unhandled = []
      process.on('unhandledRejection', error => unhandled.push(String(error)))
      const environment = engine.open('a')
      await environment.commit([put('first')])
      control(-1)
      const outcomes = await Promise.allSettled([
        environment.commit([put('second')]),
        environment.commit([put('third')]),
      ])
      control(0)
      outcomes.push(...(await Promise.allSettled([
        environment.commit([put('fourth')]),
        environment.sync(),
        (async () => environment.get(key('first')))(),
        (async () => environment.visit(undefined, undefined, () => true))(),
      ])))
      await new Promise(resolve => setTimeout(resolve, 50))
      await environment.close()
      await engine.close()
      say({ unhandled, codes: outcomes.map(({ reason }) => reason?.code) })
    `)
    expect(seen).toEqual({ unhandled: [], codes: ['io', 'io', 'io', 'io', 'io', 'io'] })
  })

  test('a failed direct commit on the event loop also fails all later reads and writes', () => {
    const seen = inChild(
      `
      const environment = engine.open('a', { appendOnly: true })
      await environment.commit([put('first')])
      control(-2)
      const second = environment.commit([put('second')])
      const { hasFailed } = environment
      control(0)
      const outcomes = await Promise.allSettled([
        second,
        environment.commit([put('third')]),
        environment.sync(),
        (async () => environment.get(key('first')))(),
      ])
      await engine.close()
      say({ hasFailed, codes: outcomes.map(({ reason }) => reason?.code) })
    `,
      'os',
    )
    expect(seen).toEqual({ hasFailed: true, codes: ['io', 'io', 'io', 'io'] })
  })

  test("with durability 'os', a directory still counts as unflushed after a failed flush", () => {
    const seen = inChild(
      `
      const environment = engine.open('a', { appendOnly: true })
      await environment.commit([put('first')])
      control(-1)
      const code = await environment.sync().catch(error => error.code)
      control(0)
      await environment.close()
      await engine.close()
      say({ code, hasMarker: existsSync(options.directory + '/.unsynced') })
    `,
      'os',
    )
    expect(seen).toEqual({ code: 'io', hasMarker: true })
  })

  test("with durability 'os', the start after a failed flush writes the segment anew", () => {
    const seen = inChild(
      `
      const { statSync } = await import('node:fs')
      const inode = () => statSync(options.directory + '/segment-0000000000/data.mdb').ino
      const log = silentLogger
      const store = await openSegmentStore(engine, { log, onFailure() {} })
      const { bytes, header } = makeBatch({ baseOffset: 0, sizeBytes: 200 })
      control(-1)
      store.log('a').append(bytes, header)
      await store.log('a').whenDurable(1)
      await store.close().catch(() => {})
      await engine.close()
      control(0)
      const before = inode()
      const again = openLmdbEngine(options)
      const reopened = await openSegmentStore(again, { log, onFailure() {} })
      say({ isCopied: inode() !== before, end: reopened.log('a').logEndOffset })
      await reopened.close()
      await again.close()
    `,
      'os',
    )
    expect(seen).toEqual({ isCopied: true, end: 1 })
  })

  test('a segment store stops after a failed flush, and does not acknowledge the write', () => {
    const seen = inChild(`
      const failures = []
      const onFailure = error => failures.push(error.code)
      const store = await openSegmentStore(engine, { log: silentLogger, onFailure })
      const log = store.log('log-0')
      const append = baseOffset => {
        const { bytes, header } = makeBatch({ baseOffset })
        log.append(bytes, header)
      }
      append(0)
      await log.whenDurable(1)
      control(-1)
      append(1)
      const [waiting] = await Promise.allSettled([log.whenDurable(2)])
      control(0)
      await store.close()
      const durable = log.durableEndOffset
      say({ failures, durable, code: waiting.reason?.code })
    `)
    expect(seen).toEqual({ failures: ['io'], durable: 1, code: 'io' })
  })
})

function compile(): boolean {
  const code = join(directory, 'shim.c')
  writeFileSync(code, source)
  const { status } = spawnSync('cc', ['-std=gnu23', '-shared', '-fPIC', '-o', shim, code, '-ldl'])
  return status === 0
}

/** Runs code in a child process with the shim. Returns the last JSON value that it printed. */
function inChild(code: string, durability = 'fsync'): Record<string, unknown> {
  const data = temporaryDirectory(directory)
  const here = (file: string): string => new URL(file, import.meta.url).href
  const script = `
    import { existsSync, rmSync, writeFileSync } from 'node:fs'
    import { silentLogger } from '@klamm/base/env'
    import { openLmdbEngine } from '${here('./lmdb-engine.ts')}'
    import { openSegmentStore } from '${here('../segments/segment-store.ts')}'
    import { makeBatch } from '${here('../testing/batches.ts')}'
    const options = ${JSON.stringify({ directory: data, durability })}
    const engine = openLmdbEngine({ ...options, clock: { monotonicMs: () => 0 } })
    const key = name => new TextEncoder().encode(name)
    const put = name => ({ key: key(name), value: key(name) })
    const control = ms => writeFileSync(process.env.FLUSH_CONTROL, String(ms))
    const say = what => console.log(JSON.stringify(what))
    ${code}
    process.exit(0)`
  rmSync(control, { force: true })
  const { stdout } = spawnSync(process.execPath, ['--input-type=module', '-e', script], {
    encoding: 'utf8',
    cwd: fileURLToPath(new URL('.', import.meta.url)),
    env: { ...process.env, LD_PRELOAD: shim, FLUSH_CONTROL: control },
  })
  return JSON.parse(stdout.trim().split('\n').at(-1) ?? '{}')
}
