/* Trains the model by gradient descent on lines of "en TEXT" or "id TEXT", and prints model.h. */
#include "../pairs.h"

#include <math.h>
#include <stdio.h>
#include <string.h>

enum { SAMPLES_MAX = 1000, ROUNDS = 200 };

int main(void)
{
    static int counts[SAMPLES_MAX][FEATURES], is_indonesian[SAMPLES_MAX];
    static double weights[FEATURES];
    char line[4096];
    int samples = 0;
    for (; fgets(line, sizeof line, stdin); samples++) {
        if (samples == SAMPLES_MAX || (strncmp(line, "id ", 3) != 0 && strncmp(line, "en ", 3) != 0)) {
            fprintf(stderr, "line %d: expected at most %d lines that begin with \"en \" or \"id \"\n", samples + 1, SAMPLES_MAX);
            return 1;
        }
        is_indonesian[samples] = line[0] == 'i';
        count_features(line + 3, counts[samples]);
    }
    for (int round = 0; round < ROUNDS; round++)
        for (int s = 0; s < samples; s++) {
            double score = 0;
            for (int i = 0; i < FEATURES; i++) score += counts[s][i] * weights[i];
            double error = is_indonesian[s] - 1 / (1 + exp(-score));
            for (int i = 0; i < FEATURES; i++) weights[i] += 0.05 * error * counts[s][i];
        }
    printf("/* Written by train/train.c.  Weights in hundredths; positive ones speak for Indonesian. */\n");
    printf("static const short weights[FEATURES] = {");
    for (int i = 0; i < FEATURES; i++) printf("%s%ld,", i % LETTERS ? " " : "\n    ", lround(100 * weights[i]));
    printf("\n};\n");
    return 0;
}
