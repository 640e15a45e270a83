/** The document of the admin page and its icon. It is the same for every request: the script adds all data. */

export const PAGE = `<!doctype html>
<html lang="en">
<head>
<meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1">
<meta name="color-scheme" content="light dark">
<title>vivarium</title>
<link rel="icon" href="-/icon.svg">
<link rel="stylesheet" href="-/style.css">
<script type="module" src="-/main.js"></script>
</head>
<body>
<noscript>The admin page needs JavaScript.</noscript>
</body>
</html>
`

export const ICON = `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 32 32">
<rect width="32" height="32" rx="8" fill="#13795b"/>
<path d="M16 9 9 22h14z" fill="none" stroke="#fff" stroke-width="1.6" stroke-linejoin="round"/>
<g fill="#fff"><circle cx="16" cy="9.5" r="3.6"/><circle cx="9" cy="22" r="2.8"/><circle cx="23" cy="22" r="2.8"/></g>
</svg>
`
