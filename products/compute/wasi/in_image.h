/* in_image.h: how a WebAssembly module runs inside an image, as it does in a private run.  The base `wasi`
 * has the interpreter:
 *
 *     dsdn-wasi MODULE STEPS [DATA]
 *
 * Standard input is the module's input, or the envelope of a linked WASI program.  The store of the latter is
 * the directory DATA. */
#ifndef DSDN_COMPUTE_WASI_IN_IMAGE_H
#define DSDN_COMPUTE_WASI_IN_IMAGE_H

#define DSDN_WASI_INTERPRETER "/usr/bin/dsdn-wasi"
#define DSDN_WASI_BARE_STORE  ".dsdn-module-store" /* the file in DATA that is a bare module's store */

#endif
