/** Modal dialogs that ask before a change. One stays open while its change is in flight, and if that fails. */
import type { Change } from './api.ts'
import { button, type Content, form, h } from './dom.ts'
import { toBase64 } from './value-forms.ts'
import { soft, typed } from './widgets.ts'
import { type Write, Writer } from './writer.ts'

/** `write.done` runs after the dialog has closed and given the focus back. */
export function showDialog(title: Content, content: Content, write: Write): void {
  const fields = form(() => writer.submit(), { class: 'stack' }, h('h2', { id: 'asked' }, title), content)
  const dialog = h('dialog', { class: 'card', 'aria-labelledby': 'asked' }, fields)
  const done: Write['done'] = changed => {
    dialog.close()
    write.done(changed)
  }
  const writer: Writer = new Writer(fields, { ...write, done })
  const cancel = button('Cancel', () => dialog.close(), { class: 'push' })
  fields.append(writer.element, h('div', { class: 'row' }, cancel, writer.button))
  dialog.addEventListener('cancel', event => writer.isBusy && event.preventDefault())
  // A browser lets the second Escape close a dialog in any case.
  dialog.addEventListener('close', () => (writer.isBusy ? dialog.showModal() : dialog.remove()))
  document.body.append(dialog)
  dialog.showModal()
}

/** @param place the parameters of the change, with the path of the znode. */
export function showNewZnodeDialog(
  title: Content,
  fields: Content,
  place: () => Change['parameters'],
  done?: () => void,
): void {
  const value = h('textarea', { rows: 5, spellcheck: 'false', autocapitalize: 'off' })
  const about = soft('It is persistent, and gets the ACL of its parent.')
  showDialog(title, [fields, h('label', {}, 'Value as text', value), about], {
    verb: 'Create',
    progress: 'Saving…',
    change: () => ({ name: 'create', parameters: place(), base64: toBase64(new TextEncoder().encode(value.value)) }),
    outcome: ({ path }) => `Created ${path}.`,
    done: () => done?.(),
  })
}

/** For a path that has no znode. Its parents may be missing too. */
export function showFirstValueDialog(path: string): void {
  const hint = soft('Settings take a JSON object with the keys that are to differ from their defaults.')
  showNewZnodeDialog(['First value of ', typed(path)], hint, () => ({ path, parents: 'true' }))
}
