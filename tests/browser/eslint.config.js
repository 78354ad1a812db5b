// What eslint finds wrong by itself in scripts of pages, and in the tests that open them.
const path = require('node:path');
const js = require('@eslint/js');

const names = (text) => Object.fromEntries(text.split(' ').map((name) => [name, 'readonly']));
module.exports = [
  {basePath: path.join(__dirname, '../..'), ...js.configs.recommended},
  {files: ['**/*.js'], languageOptions: {ecmaVersion: 2022, sourceType: 'script', globals: names('document window fetch setTimeout setInterval EventSource URL URLSearchParams Element ' +
    'HTMLElement HTMLInputElement HTMLSelectElement HTMLDialogElement HTMLButtonElement HTMLOutputElement HTMLOListElement HTMLAnchorElement location console process require module __dirname')}},
  {files: ['views/dashboard/*.js'], languageOptions: {sourceType: 'module'}},
];
