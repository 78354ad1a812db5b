/* machine.h: the machine that a WebAssembly workload runs on, as everybody agrees on it (docs/formats/wasm.md): cells, eight
 * areas of bytes, registers, and the hashes of its states.
 *
 * Who runs a workload fast (sinks/wasm/wasm.h) and who judges one step of it (roles/wasm/judge.h) share this
 * header and nothing else: no code that carries out a cell is common to both. */
#ifndef DSDN_ROLES_WASM_MACHINE_H
#define DSDN_ROLES_WASM_MACHINE_H

#include "roles/wasm/area.h"

/* One cell is one step.  In memory as in the area CODE: little-endian, 16 bytes, unused fields 0. */
struct dsdn_wasm_cell {
    uint16_t op; /* enum dsdn_wasm_op */
    uint16_t n;
    uint32_t a;
    uint64_t b;
};

enum dsdn_wasm_op {
#define OP(number, name) DSDN_WASM_##name = number,
#include "roles/wasm/ops.def"
};

enum dsdn_wasm_area {
    DSDN_WASM_CODE,   /* cells, never written */
    DSDN_WASM_CONST,  /* what segments hold, never written */
    DSDN_WASM_INPUT,  /* never written */
    DSDN_WASM_STACK,  /* u64 slots: parameters, link, locals, operands of every frame */
    DSDN_WASM_VARS,   /* u64 slots: globals, lengths of segments, tables */
    DSDN_WASM_MEMORY, /* linear memory */
    DSDN_WASM_OUTPUT, /* what the guest wrote; only grows */
    DSDN_WASM_STORE,  /* its lasting bytes; only grows */
    DSDN_WASM_AREAS
};

/* The most that an area may hold, in bytes. */
#define DSDN_WASM_CODE_MAX   (16ull << 24)
#define DSDN_WASM_CONST_MAX  (32ull << 20)
#define DSDN_WASM_INPUT_MAX  (16ull << 20)
#define DSDN_WASM_STACK_MAX  (8ull * 65536)
#define DSDN_WASM_VARS_MAX   (8ull << 18)
#define DSDN_WASM_MEMORY_MAX (256ull << 20)
#define DSDN_WASM_OUTPUT_MAX (16ull << 20)
#define DSDN_WASM_STORE_MAX  (64ull << 20)
/* The most that CODE and MEMORY may each hold before protocol 6.0.0. */
#define DSDN_WASM_SMALL_MAX (64ull << 20)

#define DSDN_WASM_STEPS_MAX  (1ull << 35)
#define DSDN_WASM_INTERVAL   (1ull << 24) /* steps between the states of a trace */
#define DSDN_WASM_ENTER_ROOM 1152u        /* free slots that a function needs */

/* How a run ended. */
enum dsdn_wasm_status {
    DSDN_WASM_RUNNING, /* it did not */
    DSDN_WASM_RETURNED,
    DSDN_WASM_TRAPPED, /* code: enum dsdn_wasm_trap */
    DSDN_WASM_USED_UP, /* steps_max steps were done */
    DSDN_WASM_ABORTED  /* by the guest, with its code */
};

/* The code of a Linux program that used up its time.  That of WebAssembly, which used up its steps, is 0. */
#define DSDN_ANSWER_TIME 1u
enum dsdn_wasm_trap {
    DSDN_WASM_TRAP_UNREACHABLE = 1,
    DSDN_WASM_TRAP_DIVISION,   /* by zero */
    DSDN_WASM_TRAP_OVERFLOW,   /* of a division */
    DSDN_WASM_TRAP_CONVERSION, /* a number that no integer of that size is */
    DSDN_WASM_TRAP_MEMORY,     /* out of bounds */
    DSDN_WASM_TRAP_TABLE,      /* out of bounds */
    DSDN_WASM_TRAP_EMPTY,      /* call of an entry that is null */
    DSDN_WASM_TRAP_TYPE,       /* call of a function of another type */
    DSDN_WASM_TRAP_STACK       /* no room for a frame */
};

/* A machine whole in memory.  bytes[i] has room[i] bytes, those from len[i] on are zero; who makes an image owns them.
 * At step 0 nothing is set but the areas, steps_max and store_before: the first step sets pc and fp. */
struct dsdn_wasm_image {
    uint8_t *bytes[DSDN_WASM_AREAS];
    uint64_t len[DSDN_WASM_AREAS], room[DSDN_WASM_AREAS];
    uint64_t step, steps_max;
    uint32_t pc, fp; /* number of a cell; slot of the stack */
    uint8_t store_before[32];
    uint8_t status; /* enum dsdn_wasm_status; when it ended, the areas are as the last step found or left them */
    uint32_t code;
};

/* ---- hashes ---- */

/* Length and root of an area. */
struct dsdn_wasm_extent {
    uint64_t len;
    uint8_t root[32]; /* SHA-256 tree over pages (roles/wasm/area.h) */
};

/* A running state: what its 376 bytes say. */
struct dsdn_wasm_state {
    uint64_t step, steps_max;
    uint32_t pc, fp;
    uint8_t store_before[32];
    struct dsdn_wasm_extent areas[DSDN_WASM_AREAS];
};
#define DSDN_WASM_STATE_LEN 376u
void dsdn_wasm_state_write(const struct dsdn_wasm_state *state, uint8_t out[DSDN_WASM_STATE_LEN]);
void dsdn_wasm_state_read(const uint8_t bytes[DSDN_WASM_STATE_LEN], struct dsdn_wasm_state *out);
void dsdn_wasm_state_hash(const struct dsdn_wasm_state *state, uint8_t out[32]);

/* `program`: of CODE, CONST, VARS and MEMORY as instantiation leaves them. */
void dsdn_wasm_program_hash(const struct dsdn_wasm_extent areas[DSDN_WASM_AREAS], uint8_t out[32]);
/* input_hash, state_root_before and state_root_after: of the area INPUT or STORE. */
void dsdn_wasm_bytes_hash(const struct dsdn_wasm_extent *area, uint8_t out[32]);
/* S_0, which the log knows before anybody ran anything. */
void dsdn_wasm_start_hash(const uint8_t program[32], uint64_t steps_max, const uint8_t input_hash[32],
                          const uint8_t store_before[32], uint8_t out[32]);
/* output_hash.  Unless it returned, OUTPUT counts as empty: pass an extent of zeros. */
void dsdn_wasm_output_hash(uint8_t status, uint32_t code, const struct dsdn_wasm_extent *output, uint8_t out[32]);
/* The ended state, S_T and every later one: it follows from ExecutionCommitted alone. */
void dsdn_wasm_end_hash(uint64_t steps, uint64_t output_bytes, const uint8_t output_hash[32],
                        const uint8_t store_after[32], uint8_t out[32]);
/* The 80 bytes that dsdn_wasm_end_hash hashes, of a state in which the machine ended. */
#define DSDN_WASM_END_LEN 80u
void dsdn_wasm_end_write(const struct dsdn_wasm_state *state, uint8_t status, uint32_t code,
                         uint8_t out[DSDN_WASM_END_LEN]);
/* trace_root: of the area that holds the 32-byte roots S_0, S_N, S_2N, … S_T. */
void dsdn_wasm_trace_hash(const struct dsdn_wasm_extent *roots, uint8_t out[32]);

/* S_step, whatever kind of state it is: at step 0 the start, with a status the end, else a running state. */
void dsdn_wasm_root(const struct dsdn_wasm_state *state, uint8_t status, uint32_t code, uint8_t out[32]);
/* The same of a whole image.  It hashes every area anew: for tests and small machines. */
void dsdn_wasm_image_root(const struct dsdn_wasm_image *image, uint8_t out[32]);

#endif
