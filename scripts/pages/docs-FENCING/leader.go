package main

import (
	"database/sql"
	"encoding/json"
	"net/http"
	"strconv"
	"time"
)

// Token names a leadership. Later ones are higher.
type Token struct{ Lineage, Epoch uint64 }

func (t Token) isBefore(other Token) bool {
	return t.Lineage < other.Lineage || t.Lineage == other.Lineage && t.Epoch < other.Epoch
}

var client = http.Client{Timeout: time.Second}

// leadership asks the elector beside this service. False: it does not lead.
func leadership() (Token, bool) {
	answer, err := client.Get("http://127.0.0.1:9400/leader?election=payments")
	if err != nil {
		return Token{}, false
	}
	defer answer.Body.Close()
	var found struct {
		Lineage uint64
		Epoch   uint64 `json:",string"`
	}
	err = json.NewDecoder(answer.Body).Decode(&found)
	return Token(found), err == nil && answer.StatusCode == http.StatusOK
}

// guard lets a call begin only while this service leads and its caller knows of no later leader.
func guard(next func(http.ResponseWriter, *http.Request, Token)) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		lineage, _ := strconv.ParseUint(r.Header.Get("herald-lineage"), 10, 64)
		epoch, _ := strconv.ParseUint(r.Header.Get("herald-epoch"), 10, 64)
		token, leads := leadership()
		if !leads || token.isBefore(Token{lineage, epoch}) {
			w.WriteHeader(http.StatusMisdirectedRequest) // nothing was done: the caller may go elsewhere
			return
		}
		next(w, r, token)
	}
}

// write runs a fenced statement, such as the first one of "Fence in SQL". False: a later leader has written.
func write(db *sql.DB, statement, account string, amount int64, token Token) (bool, error) {
	result, err := db.Exec(statement, account, amount, token.Lineage, token.Epoch)
	if err != nil {
		return false, err
	}
	rows, err := result.RowsAffected()
	return rows > 0, err
}
