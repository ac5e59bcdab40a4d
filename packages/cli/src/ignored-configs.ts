// A broker stores some configs without acting on them, such as flush.messages. The commands that
// set configs print a notice, so that the user does not rely on a config that has no effect.

import type { Admin, ConfigResourceType } from '@klamm/client'
import { printStatus } from './output.ts'

/**
 * Timeout of the lookup, in ms. The change has already succeeded, so a timeout just skips the
 * notice.
 */
const timeoutMs = 3_000

/**
 * Prints a notice for those `configs` that the broker ignores. An empty value means that the config
 * was reset to its default.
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
}
