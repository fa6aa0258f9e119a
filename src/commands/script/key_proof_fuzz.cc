// No generated script uses a key outside of its KEYS in a call that is proven. The input is the
// seed.
#include <cstdio>
#include <cstdlib>
#include <functional>

#include "commands/families.h"
#include "script/proof/testing/proof_checker.h"
#include "script/proof/testing/script_generator.h"

using namespace cobnut;

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  static const CommandTable commands(command_families());
  set_command_table(&commands);
  static testing::ProofChecker checker(commands);
  testing::ScriptGenerator generator(
      std::hash<Bytes>()({reinterpret_cast<const char*>(data), size}));
  for (int i = 0; i < 4; i++) {
    const std::string script = generator.next();
    const KeyProof proof = checker.prove(script);
    // Unproven scripts run too, since they might leave something behind for the next one.
    if (checker.run(script, proof.conditions).refutes(proof)) {
      fprintf(stderr, "a wrong proof of:\n%s\n", script.c_str());
      abort();
    }
  }
  return 0;
}
