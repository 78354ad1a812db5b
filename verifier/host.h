/* host.h: the interface between the WebAssembly module and sdks/node/browser/index.js.
 *
 * Each call of an exported function has one input file, which the host holds.  Sizes and offsets are doubles, which JavaScript
 * handles without BigInt, and which are exact up to 2^53. */
#ifndef DSDN_VERIFIER_HOST_H
#define DSDN_VERIFIER_HOST_H

#include <stdbool.h>
#include <stddef.h>

#define IMPORT(name) __attribute__((import_module("host"), import_name(name)))
#define EXPORT(name) __attribute__((export_name(name)))

IMPORT("size") double host_size(void);
IMPORT("read") size_t host_read(void *bytes, size_t len, double offset); /* less than len only at the end of the file */
IMPORT("answer") void host_answer(const char *json, size_t len);
IMPORT("progress") void host_progress(double done, double total, double events);
IMPORT("random") void host_random(void *bytes, size_t len);
IMPORT("now") double host_now(void); /* monotonic, in ms */

/* Each of these calls host_answer once.  `name` is that of the input; hashes are in hex, and "" if they are not given. */
EXPORT("log") void verifier_log(const char *name, const char *genesis, const char *root);
EXPORT("report") void verifier_report(const char *name, const char *genesis, const char *root);
EXPORT("proof") void verifier_proof(const char *name, const char *root);
EXPORT("file") void verifier_file(const char *name, const char *type, const char *object);

#endif
