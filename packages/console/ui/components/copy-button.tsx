// Copies text to the clipboard.

import { Button } from './button.tsx'
import { showToast } from './toast.tsx'

/** Browsers offer the clipboard only over HTTPS and on loopback; elsewhere there is no button. */
export function CopyButton({ text, what }: { text: string; what: string }) {
  if (!isSecureContext) return null
  const copy = (): void => {
    navigator.clipboard.writeText(text).then(
      () => showToast(`Copied the ${what}`),
      () => showToast('The browser denied access to the clipboard', 'bad'),
    )
  }
  return (
    <Button look="quiet compact" icon="copy" label={`Copy the ${what}`} onClick={copy}>
      Copy
    </Button>
  )
}
