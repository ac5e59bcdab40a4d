// Distributes the exports over pages. A small entry point is one page. A large one has a page for
// each class, which also has the types that are nearest to that class, and an index of its exports.

import { posix } from 'node:path'
import type { Export } from './exports.ts'

/**
 * The pages of the large entry points, in the order of the navigation, each with the exports that
 * it has besides the one of its name. A class that is not named here gets a page after these.
 */
const subjects: Readonly<Record<string, Readonly<Record<string, RegExp | undefined>>>> = {
  klamm: {
    Queue: /^(?:QueueOptions|JobOptions)$/,
    Worker: /^(?:Batch)?WorkerOptions$/,
    Job: /^(?:AddedJob|BatchJob|JobContext|JobHandler|BatchHandler)$/,
    Steps: /^(?:ReplayOptions|ErrorList|JobHold|PatchOptions)$/,
    KeyState: undefined,
    DeadLetters: undefined,
    Outbox: /^(?:outboxTableSql|OutboxOptions)$/,
    ServiceBroker: /^(?:startBroker|defaultBroker|defaultClient|BrokerOptions)$/,
    Cluster: /^(?:startCluster|ClusterSpec|ClusterMode|Durability)$/,
    Faults: undefined,
    Kafka: /^(?:KafkaOptions|ClientEnv|SaslOptions)$/,
    Producer: /^ProducerOptions$/,
    Transaction: undefined,
    Consumer:
      /^(?:Consumer(?:Handler|Batch)?Options|RebalanceHooks|Re(?:balance|vocation)Context)$/,
    Pipeline: /^Pipeline(?:Options|Handlers)$/,
    ShareConsumer: /^ShareConsumerOptions$/,
    Admin: /^AdminCallOptions$/,
    'Admin security types': /^(?:acl|Acl|Scram|\w*Quota)/,
    Serde: /^(?:bytes|float64|int32|int64|json|string|Serializer|Deserializer)$/,
    Errors: /Error(?:Code)?$/,
  },
  kafkajs: {
    Kafka: undefined,
    Producer: /^(?:ProducerConfig|\w*Partitioners?|Compression\w+)$/,
    Consumer: /^(?:ConsumerConfig|Each\w+|PartitionAssigners|AssignerProtocol)$/,
    Admin: /^(?:AdminConfig|PartitionMetadata)$/,
    Events: /Events?$/,
    Errors: /^KafkaJS/,
  },
}

/** The types of a longer page get a page of their own. */
const maxLines = 800

export interface Page {
  /** Relative to docs/reference/api. */
  readonly path: string
  readonly entry: string
  /** Undefined on the page of an entry point. */
  readonly title?: string
  /** The export that the page is named after, if there is one, comes first. */
  readonly exports: readonly Export[]
}

export function pagesOf(entry: string, exports: readonly Export[]): Page[] {
  const table = subjects[entry]
  if (table === undefined) return [{ path: `${entry}.md`, entry, exports }]
  const titles = new Map<Export, string>()
  for (const [title, others] of Object.entries(table)) {
    for (const each of exports) if (each.name === title) titles.set(each, title)
    for (const each of exports) if (others?.test(each.name)) titles.set(each, title)
  }
  for (const each of exports) {
    if (each.kind === 'Classes' && !titles.has(each)) titles.set(each, each.name)
  }
  const named = new Set(titles.keys())
  addNearest(titles, exports)
  for (const each of exports) if (!titles.has(each)) titles.set(each, 'Other types')
  const page = (title: string, members: readonly Export[]): Page => {
    return { path: `${entry}/${title.replaceAll(' ', '-')}.md`, entry, title, exports: members }
  }
  const pages = [...new Set(titles.values())].flatMap(title => {
    const all = exports.filter(each => titles.get(each) === title)
    const main = [...named].filter(each => all.includes(each))
    const types = all.filter(each => !named.has(each))
    const lines = all.reduce((sum, each) => sum + each.text.split('\n').length + 5, 0)
    if (lines <= maxLines || main.length === 0 || types.length === 0) {
      return [page(title, [...main, ...types])]
    }
    return [page(title, main), page(`${title} types`, types)]
  })
  return [{ path: `${entry}.md`, entry, exports: [] }, ...pages]
}

/** A breadth-first search along references: iterating over a Map visits what is added meanwhile. */
function addNearest(titles: Map<Export, string>, exports: readonly Export[]): void {
  for (const [from, title] of titles) {
    const code = new Set(
      from.text
        .match(/^```[\s\S]*?^```/gm)
        ?.join()
        .match(/\w+/g),
    )
    for (const each of exports) {
      // A constant and a type may share their name.
      const isNear =
        each.name === from.name || from.text.includes(`](#${each.anchor})`) || code.has(each.name)
      if (isNear && !titles.has(each)) titles.set(each, title)
    }
  }
}

const anchorPattern = /<a id="([^"]+)"><\/a>(?: |\n\n)/g
const linkPattern = /\]\((?:([\w-]+)\.md)?#(api-[^)]+)\)/g

/** The Markdown below each page's title, by path. Only anchors that a link leads to remain. */
export function textsOf(pages: readonly Page[]): Map<string, string> {
  const drafts = new Map(pages.map(page => [page, draftOf(page, pages)]))
  const linked = new Set(
    [...drafts].flatMap(([{ entry }, draft]) =>
      [...draft.matchAll(linkPattern)].map(([, other, anchor]) => `${other ?? entry}#${anchor}`),
    ),
  )
  const places = new Map<string, { path: string; id?: string }>()
  for (const [{ path, entry, title, exports }, draft] of drafts) {
    if (exports[0]?.name === title) places.set(`${entry}#${exports[0]?.anchor}`, { path })
    const ids = new Set<string>()
    for (const [, anchor = ''] of draft.matchAll(anchorPattern)) {
      if (!linked.has(`${entry}#${anchor}`)) continue
      // TypeDoc's numbers change whenever a member of the same name is added anywhere.
      let id = anchor.replace(/-\d+$/, '')
      while (ids.has(id)) id += '-'
      ids.add(id)
      places.set(`${entry}#${anchor}`, { path, id })
    }
  }
  const finish = ({ path, entry }: Page, draft: string): string =>
    draft
      .replaceAll(anchorPattern, (tag, anchor) => {
        const id = places.get(`${entry}#${anchor}`)?.id
        return id === undefined ? '' : tag.replace(anchor, id)
      })
      .replaceAll(linkPattern, (link, other, anchor) => {
        const place = places.get(`${other ?? entry}#${anchor}`)
        if (place === undefined) throw new Error(`${path} links to no export: ${link}`)
        const isHere = place.path === path && place.id !== undefined
        const file = isHere ? '' : posix.relative(posix.dirname(path), place.path)
        return `](${file}${place.id === undefined ? '' : `#${place.id}`})`
      })
  return new Map([...drafts].map(([page, draft]) => [page.path, finish(page, draft)]))
}

function draftOf({ entry, title, exports }: Page, pages: readonly Page[]): string {
  if (exports.length === 0) return indexOf(pages.filter(each => each.entry === entry))
  const sections = exports.map(({ name, anchor, heading, text }, index) =>
    index === 0 && name === title
      ? text.replaceAll(/^##(?=##+ )/gm, '')
      : `<a id="${anchor}"></a>\n\n## ${heading}\n\n${text.replaceAll(/^#(?=###+ )/gm, '')}`,
  )
  return sections.join('\n\n')
}

function indexOf(pages: readonly Page[]): string {
  const rows = pages.flatMap(({ path, title, exports }) => {
    if (title === undefined) return []
    const others = exports.filter(each => each.name !== title)
    const links = others.map(({ name, anchor }) => `[\`${name}\`](#${anchor})`)
    return [`| [${title}](${path}) | ${links.join(', ') || '–'} |`]
  })
  return ['| page | other exports on it |', '|---|---|', ...rows].join('\n')
}
