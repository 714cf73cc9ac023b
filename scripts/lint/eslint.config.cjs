// scripts/lint.sh installs these packages outside the source tree and sets NODE_PATH.
const js = require("@eslint/js");
const globals = require("globals");

module.exports = [
  js.configs.recommended,
  {languageOptions: {globals: globals.browser}},
  // These are embedded in one page, and share its global scope.
  {files: ["bench/report/*.js"], languageOptions: {sourceType: "script"}},
];
