package orders

// Helpers for tests that run under `klamm test`.

import (
	"bytes"
	"encoding/json"
	"net/http"
	"os"
	"testing"
)

type body = map[string]any

// result has the fields of all responses that these tests read.
type result struct {
	ID      int
	Hits    int
	Records []struct{ Value string }
	Error   struct{ Message string }
}

// useKlamm puts the cluster back into its seeded state after the test.
func useKlamm(t *testing.T) {
	if os.Getenv("KLAMM_CONTROL_URL") == "" {
		t.Fatal("run these tests with: klamm test --topic orders -- go test")
	}
	t.Cleanup(func() { klamm(t, "POST", "/reset", nil) })
}

// klamm sends a request to the control API, and fails the test if it is refused.
func klamm(t *testing.T, method, path string, input body) (output result) {
	t.Helper()
	var text bytes.Buffer
	if input != nil {
		must(t, json.NewEncoder(&text).Encode(input))
	}
	request, err := http.NewRequest(method, os.Getenv("KLAMM_CONTROL_URL")+"/v1"+path, &text)
	must(t, err)
	request.Header.Set("Authorization", "Bearer "+os.Getenv("KLAMM_CONTROL_TOKEN"))
	response, err := http.DefaultClient.Do(request)
	must(t, err)
	defer response.Body.Close()
	must(t, json.NewDecoder(response.Body).Decode(&output))
	if response.StatusCode != http.StatusOK {
		t.Fatalf("%s %s: %s", method, path, output.Error.Message)
	}
	return output
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
