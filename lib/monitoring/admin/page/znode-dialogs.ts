/** The dialogs that create and delete a znode. */
import type { Failure, TreeView } from './answers.js'
import { change } from './api.js'
import { button, type Content, form, h, replace } from './dom.js'
import { hrefOf } from './route.js'
import { toBase64 } from './value-forms.js'
import { announce, failureNote, typed } from './widgets.js'

export function askToCreate(parent: string): void {
  const name = h('input', { required: true, autocapitalize: 'off', spellcheck: 'false' })
  const value = h('textarea', { rows: 5, spellcheck: 'false' })
  const fields = [h('label', {}, 'Name', name), h('label', {}, 'Value as text', value)]
  const warning = h('p', { class: 'soft' }, 'It is persistent, and its ACL is open to every client.')
  ask(['New child of ', typed(parent)], [fields, warning], 'Create', async () => {
    const path = `${parent === '/' ? '' : parent}/${name.value}`
    await change('create', { path }, toBase64(new TextEncoder().encode(value.value)))
    announce(`Created ${path}.`)
    return path
  })
}

export function askToDelete({ path, stat: { version, mzxid, owner } }: TreeView): void {
  const owned = owner !== undefined && ' It is ephemeral: its owner may lose a lock.'
  const warning = h('p', {}, `This deletes version ${version}, and cannot be undone.`, owned)
  ask(['Delete ', typed(path), '?'], warning, 'Delete it', async () => {
    await change('delete', { path, version: `${version}`, mzxid })
    announce(`Deleted ${path}.`)
    return path.slice(0, path.lastIndexOf('/')) || '/'
  })
}

/** @param act resolves with the znode to show next. */
function ask(title: Content, content: Content, verb: string, act: () => Promise<string>): void {
  const alert = h('div', { role: 'alert' })
  const confirm = h('button', { class: 'primary' }, verb)
  const submit = async (): Promise<void> => {
    confirm.disabled = true
    try {
      const path = await act()
      dialog.close()
      location.assign(hrefOf('tree', { path }))
    } catch (error) {
      replace(alert, failureNote(error as Failure))
      confirm.disabled = false
      confirm.focus()
    }
  }
  const buttons = h(
    'div',
    { class: 'row' },
    button('Cancel', () => dialog.close(), { class: 'push' }),
    confirm,
  )
  const fields = form(submit, { class: 'stack' }, h('h2', { id: 'asked' }, title), content, alert, buttons)
  const dialog = h('dialog', { class: 'card', 'aria-labelledby': 'asked' }, fields)
  dialog.addEventListener('close', () => dialog.remove())
  document.body.append(dialog)
  dialog.showModal()
}
