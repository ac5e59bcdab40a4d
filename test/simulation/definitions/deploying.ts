// The definition that the tests of deploys share, and the faults that they inject.

import type { SettingName } from '@klamm/client'
import { type DefineQueueOptions, defineQueue } from '@klamm/client/queue'
import { onTestFinished } from 'vitest'
import { z } from 'zod'
import { Controller } from '../../../packages/broker/src/metadata/controller/controller.ts'
import { KafkaError } from '../../../packages/client/src/errors.ts'
import { Leaders } from '../../../packages/client/src/queue/store/leaders.ts'
import { method, type Undo } from '../mutations/patching.ts'
import { queueName, Site, type SiteProcess } from './site.ts'

export const jobs = { send: {}, digest: { data: z.object({ at: z.bigint().positive() }) } }
type Options = Omit<DefineQueueOptions<typeof jobs>, 'jobs'>

export const define = ({ kafka }: SiteProcess, options: Options = {}) =>
  defineQueue(queueName, { jobs, client: kafka, ...options })
export const rate = (max: number) => ({ limiter: { max, duration: 1_000 } })
export const nightly = { job: 'send', every: '10s' } as const
export const handlers = { send() {}, digest() {} }

export function onSite(body: (site: Site) => Promise<void>): () => Promise<void> {
  return () => {
    const site = new Site()
    return site.run(() => body(site))
  }
}

export async function deploy(site: Site, options?: Options) {
  const process = await site.start()
  const mail = define(process, options)
  await mail.open()
  return { ...process, mail }
}

export async function setting(site: Site, name: SettingName) {
  return (await (await site.operator()).describeSettings()).find(each => each.name === name)
}

/** The controller answers changes of the configs of groups, or of topics, with this error. */
export function refuseConfigs(
  of: 'group' | 'topic',
  error: 'REQUEST_TIMED_OUT' | 'GROUP_AUTHORIZATION_FAILED' | 'TOPIC_AUTHORIZATION_FAILED',
): Undo {
  const undo = method(Controller.prototype, 'incrementalAlterConfigs', original => {
    return function (resources, validateOnly) {
      const isTopic = resources[0]?.changes[0]?.name === 'retention.ms'
      if (isTopic !== (of === 'topic')) return original.call(this, resources, validateOnly)
      const reply = resources.map(({ type, name }) => ({ type, name, error, message: undefined }))
      return { records: [], reply }
    }
  })
  onTestFinished(undo)
  return undo
}

/** Clients find no leader for the partition. */
export function takeOffline(offline: number): Undo {
  const undo = method(Leaders.prototype, 'send', original => {
    return async function (api, partition, ...rest) {
      if (partition === offline) throw new KafkaError('LEADER_NOT_AVAILABLE', 'offline')
      return await original.call(this, api, partition, ...rest)
    }
  })
  onTestFinished(undo)
  return undo
}
