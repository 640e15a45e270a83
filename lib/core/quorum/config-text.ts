export * from '../../model/members/server-lines.js'
