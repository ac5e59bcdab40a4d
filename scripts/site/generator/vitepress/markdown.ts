// Makes VitePress read Markdown as GitHub does. By itself it compiles a page as a Vue template, in
// which `<T>` is a component and `{{ }}` an expression.

import type { MarkdownOptions } from 'vitepress'
import { markForFitting } from './fitting.ts'

/** The only HTML in the pages. A comment is left out. */
const knownHtml = /<a id="[\w-]+"><\/a>|<br ?\/?>|(<!--[\s\S]*?-->)/y

export const markdown: MarkdownOptions = {
  html: false,
  // An address in the text, such as that of a broker on loopback, is an example.
  linkify: false,
  attrs: { disable: true },
  anchor: {
    slugify: heading =>
      heading
        .toLowerCase()
        .replaceAll(/[^\p{L}\p{N}_ -]/gu, '')
        .replaceAll(' ', '-'),
  },
  config(md) {
    md.disable('emoji')
    markForFitting(md)
    md.inline.ruler.before('html_inline', 'known_html', (state, isSilent) => {
      knownHtml.lastIndex = state.pos
      const [html, comment] = knownHtml.exec(state.src) ?? []
      if (html === undefined) return false
      if (!isSilent && comment === undefined) state.push('html_inline', '', 0).content = html
      state.pos += html.length
      return true
    })
    const render = md.renderer.render.bind(md.renderer)
    md.renderer.render = (...args) => render(...args).replaceAll('{{', '&#123;&#123;')
  },
}
