/* compute.h: a workload's folder, DATA/work/WORKLOAD, between the node and the process that runs it
 * (`dsdn-node compute FOLDER`).
 *
 *     order                 what the log asks, and what the node gives
 *     module, input, store  as they were fetched; of a Linux program module is its image.  They go once it has run, unless
 *                           there can be a game: their owner may delete them, and whoever cannot run them again loses it
 *     answer, after         what came of it (sinks/node/results.h)
 *     trace                 of WebAssembly: the states S_0, S_N, ... S_T, 32 bytes each
 *     said                  what the node stands by: written last, and never changed
 *     states                of a run for a game: what was asked, and the answer
 *     proof                 see dsdn_node_proved
 *
 * The parts of an image stay in memory (image_task.h).
 * For matrices, module is A, input is the transpose of B, and store is the product that is checked. */
#ifndef DSDN_COMPUTE_NODE_COMPUTE_H
#define DSDN_COMPUTE_NODE_COMPUTE_H

#include "log/io.h"
#include "roles/matrix/proof.h"
#include "roles/work/queries.h"
#include "products/compute/runtimes/vm.h"
#include "sinks/node/node.h"

/* Parts of a workload, in the order in which they are fetched. */
enum compute_part { COMPUTE_MODULE, COMPUTE_INPUT, COMPUTE_STORE, COMPUTE_PARTS };
extern const char *const compute_files[COMPUTE_PARTS];

#define COMPUTE_PROOF "proof"

/* Kinds of order that are not workloads of this node. */
enum { COMPUTE_CHECK = 254, COMPUTE_BENCHMARK = 255 };

static inline bool compute_is_matrix(uint8_t kind)
{
    return kind == DSDN_WORK_MATRIX || kind == COMPUTE_CHECK || kind == COMPUTE_BENCHMARK;
}

/* For matrices, the three hashes are the roots of A, of the transpose of B and of the product that is checked.  For a benchmark,
 * program is the seed, and state_root is the draw or zero.  The result of a GPU benchmark has its seed in input_hash. */
struct compute_order {
    uint8_t kind;   /* enum dsdn_work_kind, or one of the above */
    uint8_t kernel; /* enum dsdn_kernel */
    struct dsdn_matrix_sides sides;
    uint8_t program[32], input_hash[32], state_root[32];
    uint64_t steps_max;
    uint32_t processes, processors, memory_mb; /* of a Linux program (products/compute/runtimes/program.h) */
    struct {
        uint32_t side, rounds, allowed_ms;
    } gpu; /* the GPU benchmark that is offered or has to be opened; zero if there is none */
};

/* compute_most: the most bytes that a part of such a workload may have. */
uint64_t compute_most(uint8_t kind, enum compute_part part);

/* compute_path writes FOLDER/name; folders have names that fit. */
void compute_path(const char *folder, const char *name, char out[4096]);

int compute_order_write(const char *folder, const struct compute_order *order, struct dsdn_error *error);
int compute_order_read(const char *folder, struct compute_order *order, struct dsdn_error *error);

/* compute_said reads what came of a workload; NOT_FOUND: nothing yet.  Field workload is the caller's. */
int compute_said(const char *folder, struct dsdn_node_computed *result, struct dsdn_error *error);
int compute_say(const char *folder, const struct dsdn_node_computed *result, struct dsdn_error *error);

/* compute_write_results writes `answer`, and `after` unless the store is empty. */
int compute_write_results(const char *folder, const struct dsdn_answer *answer, struct dsdn_view store, struct dsdn_error *error);
/* compute_said_of fills in all but the usage. */
struct dsdn_node_computed compute_said_of(const struct dsdn_vm_commitment *c);

/* compute_states reads the answer to a question; *bytes (from malloc) is what it points into.  NOT_FOUND:
 * there is none, or one to another question. */
int compute_states(const char *folder, const struct dsdn_node_question *question,
                   struct dsdn_node_states *states, uint8_t **bytes, struct dsdn_error *error);
int compute_states_write(const char *folder, const struct dsdn_node_states *states, struct dsdn_error *error);

/* compute_matrix carries out an order about matrices in this process (matrix_run.c). */
int compute_matrix(const char *folder, const struct compute_order *order, const struct dsdn_view parts[COMPUTE_PARTS],
                   struct dsdn_node_computed *said, struct dsdn_error *error);

/* ---- what is left (compute_keep.c) ---- */

/* compute_remove removes files of a folder; those that are not there are fine.  compute_size: bytes of one, 0
 * without it. */
void compute_remove(const char *folder, const char *const *names, size_t cnt);
uint64_t compute_size(const char *folder, const char *name);

void compute_remove_parts(const char *folder);
void compute_remove_folder(const char *folder);

/* The folders in DATA/work that no run uses, and their sizes. */
struct compute_kept {
    uint8_t workload[32];
    uint64_t parts, results; /* bytes */
    uint64_t idle_ms;        /* since when nobody has a use for it, by our ticks; 0: somebody has */
    bool suspect;            /* a run on its parts failed */
    bool withheld;           /* its result is not served yet */
};
struct compute_keep {
    char dir[4096];
    uint64_t most; /* bytes of parts, and as many of results */
    struct compute_kept *list;
    uint32_t cnt, cap;
    uint64_t parts, results; /* of all */
    bool withholds;          /* false: no result in the list is withheld */
};

/* compute_keep_open finds what is in k->dir; the list is the caller's to free.  Fails with NO_MEMORY. */
int compute_keep_open(struct compute_keep *k, struct dsdn_error *error);
void compute_keep_folder(const struct compute_keep *k, const uint8_t workload[32], char folder[4096]);

/* compute_keep_take: a run begins, and the folder is its own; true: its parts are suspect.  compute_keep_give: it is over.  Without
 * memory the folder is found at the next start. */
bool compute_keep_take(struct compute_keep *k, const uint8_t workload[32]);
void compute_keep_give(struct compute_keep *k, const uint8_t workload[32], bool suspect);

/* compute_withhold keeps the result in a folder from being served.  compute_keep_release serves those of workloads that have ended. */
int compute_withhold(const char *folder, struct dsdn_error *error);
void compute_keep_release(struct compute_keep *k, const struct dsdn_state *s);

/* compute_keep_tidy removes what nobody has a use for any more; and while results are more than `most`, the oldest of the submitter who
 * has most of them.  Parts are never removed for room: a node that has too many takes no more work. */
void compute_keep_tidy(struct compute_keep *k, const struct dsdn_state *s, uint64_t now_ms);

#endif
