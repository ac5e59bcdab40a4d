// The site's navigation: the headings and lists of the manual's index. Below a listed page come the
// pages of its own folder that it links to, such as those of the reference and the design.

import { urlOf } from './pages.ts'

export interface Item {
  readonly text: string
  readonly link?: string
  readonly items?: readonly Item[]
  readonly collapsed?: boolean
}

/** `pages` are those of `siteOf`. */
export function navigationOf(pages: ReadonlyMap<string, string>): Item[] {
  const texts = new Map([...pages].map(([path, text]) => [urlOf(path), text]))
  const sections = (texts.get('/docs/') ?? '').split(/^## /m).slice(1)
  const listed = sections.map(section => [...section.matchAll(/^- \[(.+?)\]\((\/.*?)\)/gm)])
  const placed = new Set(listed.flat().map(([, , link]) => link))
  const itemOf = (text: string, link: string): Item => {
    const folder = link.replace(/\.html$/, '/')
    const links = [...(texts.get(link) ?? '').matchAll(/\]\((\/[^)#]*)/g)].map(([, to = '']) => to)
    const below = [...new Set(links)].filter(
      each => each.startsWith(folder) && !placed.has(each) && isWritten(texts.get(each)),
    )
    for (const each of below) placed.add(each)
    const items = below.map(each => itemOf(titleOf(texts.get(each) ?? ''), each))
    return items.length === 0 ? { text, link } : { text, link, items, collapsed: true }
  }
  return sections.map((section, index) => ({
    text: section.slice(0, section.indexOf('\n')),
    items: (listed[index] ?? []).map(([, text = '', link = '']) => itemOf(html(text), link)),
    collapsed: index > 0,
  }))
}

/** The page of a source file or a folder begins with front matter. */
function isWritten(page: string | undefined): boolean {
  return page?.startsWith('# ') === true
}

function titleOf(page: string): string {
  return html(page.slice('# '.length, page.indexOf('\n')))
}

/** The theme shows the text of an item as HTML. */
function html(markdown: string): string {
  return markdown.replaceAll('`', '').replaceAll('&', '&amp;').replaceAll('<', '&lt;')
}
