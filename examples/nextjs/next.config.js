export default { output: 'standalone', serverExternalPackages: ['vivarium'] }
