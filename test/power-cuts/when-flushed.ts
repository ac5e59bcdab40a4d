// With durability 'os', an acknowledged write survives a power cut only once its segment is
// flushed, so the writer's durability reports are held back until then.

import type { StorageEngine } from '@klamm/base/env'

type Report = (line: string) => void

export function reportingWhenFlushed(
  engine: StorageEngine,
  reportNow: Report,
): { readonly engine: StorageEngine; readonly report: Report } {
  /** The held-back lines, each with the newest segment that it may refer to. */
  const held = new Set<{ readonly segment: string; line: string }>()
  let segment = ''
  const open = engine.open.bind(engine)
  engine.open = (name, options) => {
    const environment = open(name, options)
    if (options?.appendOnly !== true) return environment
    const [commit, sync] = [
      environment.commit.bind(environment),
      environment.sync.bind(environment),
    ]
    environment.commit = puts => {
      segment = name
      return commit(puts)
    }
    environment.sync = async () => {
      const covered = [...held].filter(each => each.segment <= name)
      await sync()
      for (const each of covered) if (held.delete(each)) reportNow(each.line)
    }
    return environment
  }
  const report: Report = line => {
    const [what = '', id, offset] = line.split(' ')
    if (!what.endsWith('Soon')) held.add({ segment, line })
    else reportNow(line)
    if (what !== 'cutSoon') return
    for (const each of held) {
      const [kind, of, end] = each.line.split(' ')
      if (kind === 'end' && of === id && Number(end) > Number(offset))
        each.line = `end ${id} ${offset}`
    }
  }
  return { engine, report }
}
