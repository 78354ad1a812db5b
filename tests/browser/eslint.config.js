// eslint's recommended rules, for all JavaScript of the project.  scripts/lint runs it.
const path = require('node:path');
const js = require('@eslint/js');
const globals = require('globals');

module.exports = [
  {basePath: path.join(__dirname, '../..'), ...js.configs.recommended},
  {languageOptions: {globals: {...globals.browser, ...globals.node}}},
];
