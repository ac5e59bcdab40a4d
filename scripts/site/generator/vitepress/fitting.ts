// Marks the code and the tables that theme/style.css must fit into the width of the page.

import type { MarkdownRenderer } from 'vitepress'

/** Plain text up to this width is a diagram or a command's table, which wrapping would destroy. */
const maxDiagramColumns = 110
/** A longer name in a table may break, or it would push the table beyond the page. */
const maxUnbrokenLength = 24
/** A phone shows each row of a table with more columns as a list. */
const maxPhoneColumns = 3

export function markForFitting(md: MarkdownRenderer): void {
  const { fence } = md.renderer.rules
  md.renderer.rules.fence = (tokens, at, ...rest) => {
    const { info, content } = tokens[at]!
    const columns = Math.max(...content.split('\n').map(line => line.length))
    const html = fence!(tokens, at, ...rest)
    if (!/^(?:text)?$/.test(info) || columns > maxDiagramColumns) return html
    return `<div class="diagram" style="--columns: ${columns}">${html}</div>\n`
  }

  md.core.ruler.push('fitting_tables', ({ tokens }) => {
    let labels: string[] = []
    let column = 0
    for (const [at, token] of tokens.entries()) {
      if (token.type === 'table_open') labels = []
      if (token.type === 'tr_open') column = 0
      if (token.type !== 'th_open' && token.type !== 'td_open') continue
      const parts = tokens[at + 1]?.children ?? []
      for (const part of parts) {
        const isLong = part.content.split(' ').some(word => word.length > maxUnbrokenLength)
        if (part.type === 'code_inline' && isLong) part.attrJoin('class', 'long')
      }
      if (token.type === 'th_open') labels.push(parts.map(part => part.content).join(''))
      else if (labels.length > maxPhoneColumns) token.attrSet('data-label', labels[column++] ?? '')
    }
  })
}
