/* machine.h: several modules in one machine, as the official tests want it and workloads must not have it.
 *
 * They share CODE, CONST, VARS and the stack; each may have a memory of its own.  So whoever calls a function
 * from outside of its module goes through a gate, a small function that changes the memory before and after.
 */
#ifndef DSDN_TESTS_OFFICIAL_MACHINE_H
#define DSDN_TESTS_OFFICIAL_MACHINE_H

#include "sinks/wasm/translate.h"

/* What a module gives to others. */
struct external {
    enum wasm_kind kind;
    struct wasm_place place; /* a function: its gate */
    uint8_t value;           /* of a table or a global */
    bool can_change;
    uint32_t most;   /* upper bound that its type has, or WASM_NONE */
    uint32_t memory; /* its number, of a memory */
    uint32_t call;   /* of a function: the cell to begin at */
};

struct instance {
    uint8_t *bytes; /* of the module; names are there */
    struct wasm_module module;
    struct external *exports; /* in the order of the module's */
    char name[128];           /* in the test */
};

struct official {
    struct wasm_world world;
    struct wasm_code code;
    struct wasm_machine machine;
    WASM_LIST(struct instance *) instances;
    struct registered {
        char name[128]; /* for imports; the newest one counts */
        const struct instance *instance;
    } registered[256];
    uint32_t registered_cnt;
    struct {
        uint8_t *bytes;
        uint64_t len;
        uint32_t most;
    } memories[2048];
    uint32_t memory_cnt, memory; /* memory: the one in the machine */
    uint32_t *outer;             /* memories of callers, by depth */
    uint32_t depth;
    bool exactly; /* without fast.c */
    bool plain;   /* no gates, so that every cell is one of a workload; only one module may have a memory */
};

struct official *official_new(bool exactly, bool plain);
void official_free(struct official *o);

/* What became of a module: it may be refused by the reader, by its imports, or by its segments and its start.
 */
enum outcome { READY, INVALID, UNLINKABLE, UNINSTANTIABLE };
/* official_add reads a file and instantiates it; the newest instance is the last in the list.  why: a
 * sentence, for people. */
enum outcome official_add(struct official *o, const char *path, char why[384]);

void official_register(struct official *o, const struct instance *instance, const char *name);

/* official_begin lets the machine stand before a call, and official_call goes on to the end.  The results are
 * the stack without its top. */
void official_begin(struct official *o, const struct external *function, const uint64_t *slots,
                    uint32_t args);
/* official_call calls a function with slots, which are then its results; returns a trap, or 0. */
uint32_t official_call(struct official *o, const struct external *function, uint64_t *slots, uint32_t args);

#endif
