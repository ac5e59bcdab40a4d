// Sets configs. A broker stores some without acting on them, such as flush.messages, so a notice
// keeps the user from relying on a config that has no effect.

import type { Admin, ConfigResourceType } from '@klamm/client'
import { printStatus } from './output.ts'

/**
 * Timeout, in ms, of the DescribeConfigs request that finds out which configs the broker ignores.
 * The configs have already been changed by then, so a timeout only means that the user is not
 * warned about ignored configs.
 */
const timeoutMs = 3_000

/**
 * Prints a notice for each of `configs` that the broker ignores. A config with an empty value is
 * skipped, because it was reset to its default.
 */
export async function noticeIgnoredConfigs(
  admin: Admin,
  resource: { readonly type: ConfigResourceType; readonly name: string },
  configs: Readonly<Record<string, string>> = {},
): Promise<void> {
  const names = Object.keys(configs).filter(name => configs[name] !== '')
  if (names.length === 0) return
  const { noEffectNote } = await import('@klamm/broker/config')
  const query = { resources: [resource], includeDocumentation: true }
  const [outcome] = await admin.describeConfigs(query, { failures: 'return', timeoutMs })
  for (const name of names) {
    const documentation = outcome?.value?.configs.get(name)?.documentation
    if (documentation?.startsWith(noEffectNote)) printStatus(`${name}: ${documentation}`)
  }
  const stored = (name: string) => outcome?.value?.configs.get(name)?.value
  const isUnlimited = Number(configs['retention.ms']) < 0 && Number(stored('retention.bytes')) < 0
  if (isUnlimited && stored('klamm.queue.store') === 'true') {
    printStatus(
      "retention.ms: a queue's topic needs a limit, so -1 counts as 0; set a time or retention.bytes",
    )
  }
}

/** An empty value restores the default. */
export async function setConfigs(
  admin: Admin,
  { type, name }: { readonly type: ConfigResourceType; readonly name: string },
  values: Readonly<Record<string, string>>,
): Promise<void> {
  const configs = Object.fromEntries(
    Object.entries(values).map(([key, text]) => [key, text || null]),
  )
  await admin.alterConfigs({ resources: [{ type, name, configs }] })
  printStatus(`updated the configs of ${name === '' ? 'all brokers' : `${type} ${name}`}`)
  await noticeIgnoredConfigs(admin, { type, name }, values)
}
