// Processes under PM2 share the broker of one data directory, also during `pm2 reload`.

import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout } from 'node:timers/promises'
import { execute, temporaryDirectory } from '@klamm/base/fixture'
import { expect, onTestFinished, test } from 'vitest'
import { buildTimeoutMs, tool } from './installed.ts'
import { addJob, serviceEvents } from './service-events.ts'
import { applicationDirectory } from './workplace.ts'

test.each(['cluster', 'fork'])(
  'in %s mode no job is lost during a reload, a kill and a stop',
  async mode => {
    const command = join(await tool('pm2', '7.1.5'), 'bin', 'pm2')
    const cwd = await applicationDirectory()
    // Not in `cwd`, whose path is too long for PM2's sockets.
    const home = temporaryDirectory()
    // The last two keep PM2 from looking for updates.
    const env = { PM2_HOME: home, PM2_DISCRETE_MODE: 'true', PM2_DISABLE_VERSION_CHECK: 'true' }
    const pm2 = (...args: string[]) =>
      execute(process.execPath, [command, ...args], {
        cwd,
        env: { ...env, PATH: process.env.PATH, HOME: home },
      })
    onTestFinished(async () => void (await pm2('kill')))
    const { file, all, nth, owner } = serviceEvents(cwd)
    const app = {
      name: 'shop',
      script: 'shared-service.mjs',
      interpreter: process.execPath,
      exec_mode: mode,
      instances: 2,
      wait_ready: true,
      listen_timeout: 120_000,
      kill_timeout: 120_000,
      env: { EVENTS: file, OWN_PORT: 'true', OPTIONS: JSON.stringify({ dataDirectory: 'data' }) },
    }
    writeFileSync(join(cwd, 'pm2.json'), JSON.stringify({ apps: [app] }))
    await pm2('start', 'pm2.json')
    await nth(2, { event: 'serving' })

    const added: string[] = []
    let isReloading = true
    const reloaded = pm2('reload', 'shop').finally(() => (isReloading = false))
    for (let i = 0; isReloading; i++) {
      // A process that has closed its port refuses the request.
      const add = (each: { port?: number }) =>
        addJob(each, `${each.port}-${i}`, 50).then(
          () => added.push(`${each.port}-${i}`),
          () => undefined,
        )
      await Promise.all([...all({ event: 'serving' }).map(add), setTimeout(100)])
    }
    await reloaded
    await nth(4, { event: 'serving' })
    expect(added.length).toBeGreaterThan(0)
    for (const job of added) await nth(1, { event: 'done', job })

    const starts = all({ message: 'listening' }).length
    process.kill(await owner(starts), 'SIGKILL')
    await addJob(await nth(5, { event: 'serving' }), 'last')
    await nth(1, { event: 'done', job: 'last' })
    await pm2('stop', 'shop')
    expect(all({ event: 'closed' })).toHaveLength(4)
    expect(new Set(all({ event: 'serving' }).map(({ clusterId }) => clusterId)).size).toBe(1)
    expect(all({ message: 'shutting down' })[0]).toMatchObject({ fields: { timeoutMs: 120_000 } })
  },
  buildTimeoutMs,
)
