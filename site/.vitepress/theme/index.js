import './style.css'

// biome-ignore lint/style/noDefaultExport: VitePress reads the default export.
export { default } from 'vitepress/theme'
